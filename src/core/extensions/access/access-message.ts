/** The JSON inside an `access-message`. Nodes with the secret exchange lists; members send standings to guests. */

import type { AccessMessage } from "../../dynamo/protocol/message.ts";
import { type Shape, fitting, integer, list, object, oneOf, or, text, variant } from "../../dynamo/protocol/shapes.ts";
import { type AccessList, listShape } from "./access-list.ts";
import type { GuestStanding } from "./guest-protocol.ts";
import { GUEST_REFUSALS } from "../../dynamo/protocol/person.ts";
import { roleShape } from "./role.ts";

export type ListMessage =
  /** The digests of the sender's list in memory and on its disk. */
  | { readonly type: "digest"; readonly digest: number; readonly durable: number; readonly wantsReply: boolean }
  | { readonly type: "list"; readonly list: AccessList };

export const listMessageShape: Shape<ListMessage> = variant({
  digest: { digest: integer(0), durable: integer(0), wantsReply: oneOf(true, false) },
  list: { list: listShape },
});

const TEXT_MAX = 4_096;
/** Guests reject a standing with more scopes. */
export const STANDING_SCOPES_MAX = 4_096;

const NAMES_MAX = 4_096;

const name = text(1, TEXT_MAX);
const scopes = list(STANDING_SCOPES_MAX, text(1, TEXT_MAX));

export const standingShape: Shape<GuestStanding> = variant({
  admitted: {
    person: text(20, 20),
    role: text(1, TEXT_MAX),
    scopes,
    grantScopes: or(undefined, scopes),
    stored: or(undefined, object({ version: integer(0), digest: integer(0) })),
    isAbridged: or(undefined, oneOf(true)),
    definition: roleShape,
    checkReads: or(undefined, list(NAMES_MAX, object({ name, reads: list(NAMES_MAX, name) }))),
    version: integer(0),
    expiresInMs: integer(),
    personalGrant: or(undefined, text(1, TEXT_MAX)),
    storedBytes: or(undefined, integer(0)),
  },
  refused: { why: oneOf(...GUEST_REFUSALS), isErased: or(undefined, oneOf(true)) },
});

export function accessMessage(content: ListMessage | GuestStanding): AccessMessage {
  return { kind: "access-message", text: JSON.stringify(content) };
}

/** Returns undefined unless the string is JSON of this shape. */
export function parseJson<T>(shape: Shape<T>, json: string): T | undefined {
  try {
    return fitting(shape, JSON.parse(json));
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
