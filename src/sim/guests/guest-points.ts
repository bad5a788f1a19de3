/** The situations that a run of many seeds with guests must reach, like those in `checkers/sometimes.ts`. */

import { GUEST_REFUSALS } from "../../core/dynamo/protocol/person.ts";
import { messageKinds } from "../transcript.ts";
import { CLAIM_NAMES } from "./false-claims.ts";

export const guestPoints: readonly string[] = [
  ...["admitted", ...GUEST_REFUSALS].map((verdict) => `guest ${verdict}`),
  ...["admitted", "revoked", "expired"].map((verdict) => `guest ${verdict} while linked`),
  ...["admitted", "revoked"].map((verdict) => `guest ${verdict} with a closed grant`),
  ...["rights", "value-bytes", "claim"].map((why) => `guest denied for ${why}`),
  ...["follow-page", "follow-news", "channel-message", "table-message"].map((kind) => `guest received ${kind}`),
  ...["read", "written", "changes", "failed"].map((outcome) => `guest table ${outcome}`),
  ...["set-role", "revoke-person", "revoke-grant", "add-scopes", "remove-scopes", "end-sessions"].map(
    (kind) => `operator did ${kind}`,
  ),
  ...messageKinds.map((kind) => `rogue forged ${kind}`),
  ...CLAIM_NAMES.map((claim) => `rogue claimed ${claim}`),
  "rogue replayed a message",
  "rogue altered a message",
  "fork settled",
  "guest got a value",
  "guest put a value",
  "guest over its follows",
  "guest over its rate",
  "guest served at the end",
  "outbox row repeated",
  "outbox row repeated by another tab",
  "revocation confirmed",
  "revocation unconfirmed",
  "member restarted with a revocation",
  "access change failed: storage",
];
