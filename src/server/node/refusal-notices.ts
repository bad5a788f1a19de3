/**
 * Notifies the operator of the peers that this server refuses.
 *
 * Limit: remembers the last PEERS_MAX peers of another protocol.
 */

import { ProtocolVersionError } from "../../base/errors.ts";
import { LatestMap } from "../../base/bounded-map.ts";
import type { Store } from "../../client/api.ts";

const PEERS_MAX = 16_384;

export function noticeRefusals(store: Store, notice: (text: string) => void): void {
  const reported = new LatestMap<string, string>(PEERS_MAX);
  store.on("refused", ({ error, peer }) => {
    // After an upgrade, every open page keeps retrying until its user reloads it, which would flood the log.
    if (error instanceof ProtocolVersionError) {
      if (reported.get(peer ?? "") === error.message) return;
      reported.set(peer ?? "", error.message);
    }
    notice(`Refused ${peer?.slice(0, 6) ?? "somebody"}: ${error.message}`);
  });
}
