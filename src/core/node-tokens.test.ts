/** A whole node chooses its tokens once, and keeps them across restarts. */

import { describe, expect, test } from "vitest";
import { DynamoNode } from "./dynamo-node.ts";
import { noHolders } from "./dynamo/membership/member-entries.ts";
import { unclaimed } from "./dynamo/membership/membership.ts";
import { type Config, defaultConfig, parametersFrom } from "./dynamo/protocol/config.ts";
import type { NodeMeta } from "./dynamo/protocol/effect.ts";
import type { GossipNews } from "./dynamo/protocol/message.ts";
import { memberEntry, nodeNamed } from "./dynamo/testing/stub-environment.ts";
import type { NodeEvent } from "./protocol/event.ts";

describe("a node", () => {
  const config = { ...defaultConfig, capacity: 2 };
  const parameters = parametersFrom({ placement: 2, tokensPerNode: 4, partitions: 16 });

  /**
   * Runs a node until everything that it writes at its start is stored. Returns its own entry and its disk.
   * `news` comes from a peer.
   */
  function start(own: Config, meta: NodeMeta | undefined, then: readonly NodeEvent[], news?: GossipNews) {
    const subject = new DynamoNode({ id: nodeNamed(5), config: own, meta, seed: [1, 2, 3, own.capacity], seeds: [] });
    let disk = meta;
    let epoch = 0;
    const step = (event: NodeEvent): void => {
      for (const effect of subject.step(event)) {
        if (effect.kind === "scan") step({ kind: "scanned", ticket: effect.ticket, entries: [], done: true, at: 0 });
        if (effect.kind === "load-leaves") step({ kind: "leaves-loaded", ticket: effect.ticket, leaves: [], at: 0 });
        if (effect.kind === "send" && effect.message.kind === "ping") epoch = effect.message.epoch;
        if (effect.kind !== "store") continue;
        for (const write of effect.writes) if (write.store === "meta") disk = write.meta;
        step({ kind: "stored", ticket: effect.ticket, at: 0 });
      }
    };
    for (const event of [{ kind: "started", at: 0 } as const, ...then]) step(event);
    if (news !== undefined) {
      step({ kind: "peer-connected", peer: nodeNamed(1), at: 0 });
      step({ kind: "message-received", from: nodeNamed(1), epoch, message: news, at: 0 });
    }
    return { meta: disk!, entry: subject.view?.members.find((entry) => entry.node === nodeNamed(5)) };
  }
  const peer = memberEntry(1, { zone: "other", holders: noHolders(16), tokens: [7] });
  const founded = start(config, undefined, [{ kind: "found-cluster", parameters, at: 0 }]);

  test("that creates a cluster generates its tokens, holds everything, and claims nothing", () => {
    expect(founded.entry!.tokens).toHaveLength(8);
    expect(founded.entry!.holders).toEqual(Uint8Array.of(255, 255));
    expect(founded.meta.view!.claims).toEqual(unclaimed(16));
    const third = start(config, undefined, [{ kind: "found-cluster", parameters: parametersFrom({}), at: 0 }]);
    expect(third.entry!.tokens).toEqual([]);
    expect(new Set(third.meta.view!.claims.map((claim) => claim.owner))).toEqual(new Set([nodeNamed(5)]));
  });

  // Paper: D33.
  test("keeps its tokens after a restart, even with another capacity", () => {
    const again = start(config, founded.meta, []);
    expect(again.entry!.incarnation).toBe(2);
    expect(again.entry!.tokens).toEqual(founded.entry!.tokens);
    const larger = start({ ...config, capacity: 9 }, again.meta, []);
    expect(larger.entry!).toMatchObject({ capacity: 9, tokens: founded.entry!.tokens });
  });

  // Paper: D33.
  test("that restarts with a disk from before it joined adopts the tokens that others know of", () => {
    const view = { ...founded.meta.view!, members: [peer, founded.entry!] };
    const news = { kind: "gossip-news", ...view, wanted: [], wantsClaims: false, wantsBuckets: false } as const;
    const back = start(config, { incarnation: 1, view: undefined, unopened: [] }, [], news);
    expect(back.entry!.tokens).toEqual(founded.entry!.tokens);
    expect(back.entry!.incarnation).toBeGreaterThan(founded.entry!.incarnation);
  });

  test("generates tokens when it has capacity for the first time", () => {
    const seed = { ...founded.entry!, capacity: 0, tokens: [] };
    const meta = {
      incarnation: 1,
      view: { ...founded.meta.view!, members: [peer, seed] },
      unopened: [],
    };
    expect(start({ ...config, capacity: 0 }, meta, []).entry!.tokens).toEqual([]);
    expect(start({ ...config, capacity: 1 }, meta, []).entry!.tokens).toHaveLength(4);
  });
});
