/** The JSON with which nodes that have the secret ask members for the bytes that guests store. */

import type { Partition } from "../../dynamo/protocol/identifiers.ts";
import type { AccessMessage } from "../../dynamo/protocol/message.ts";
import { type Shape, integer, list, object, oneOf, or, text, variant } from "../../dynamo/protocol/shapes.ts";
import type { UsageFigures } from "./guest-protocol.ts";
import type { Person } from "../../dynamo/protocol/person.ts";

export type UsageMessage =
  | {
      readonly type: "usage-request";
      readonly id: number;
      /** Undefined for all persons. */
      readonly person?: Person | undefined;
      /** The partitions to report from the member's own disk. Undefined asks it to survey the whole cluster. */
      readonly partitions?: readonly Partition[] | undefined;
    }
  | { readonly type: "usage-reply"; readonly id: number; readonly usage: UsageFigures };

const person = text(20, 20);
const name = text(0, Infinity);
const flag = oneOf(true, false);
const buckets = list(Infinity, object({ name, bytes: integer() }));

export const usageMessageShape: Shape<UsageMessage> = variant({
  "usage-request": { id: integer(), person: or(undefined, person), partitions: or(undefined, list(4_096, integer(0))) },
  "usage-reply": {
    id: integer(),
    usage: object({
      bytes: integer(),
      persons: list(Infinity, object({ person, bytes: integer(), buckets })),
      isComplete: flag,
      isCounting: flag,
      histories: list(Infinity, name),
    }),
  },
});

export const usageMessage = (content: UsageMessage): AccessMessage => ({
  kind: "access-message",
  text: JSON.stringify(content),
});
