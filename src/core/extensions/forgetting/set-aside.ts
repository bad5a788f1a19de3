/**
 * A version that may or may not have been deleted is set aside: stored in the cluster under reserved keys, where every
 * member and trusted client can list it, and no guest can. It takes two records, because a key and a value of the
 * largest sizes do not fit into one, and so that a list needs no values.
 */

import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import { md5Of } from "../../../base/md5.ts";
import type { Actor, Key, OperationId } from "../../dynamo/protocol/identifiers.ts";
import type { DvvSet, Sibling } from "../../dynamo/replica/dvvset.ts";

const BUCKET = "$tabring-set-aside/";
/** Followed by an id. The value is the version's original key, and the timestamp is that of the version. */
export const SET_ASIDE_KEYS = `${BUCKET}keys/`;
/** Followed by the same id. The value is that of the version. */
export const SET_ASIDE_VALUES = `${BUCKET}values/`;

export const isSetAside = (key: Key): boolean => key.startsWith(BUCKET);

/** The value comes first, then the key. Every member that sets this version aside produces the same records. */
export function setAsideRecords(key: Key, { operation, at, value }: Sibling): { key: Key; set: DvvSet }[] {
  const id = toHex(md5Of(utf8Encode(operation + key)));
  const dots = [{ actor: actorOf(id), counter: 1 }];
  const record = (prefix: string, bytes: Uint8Array) => ({
    key: (prefix + id) as Key,
    set: { clock: dots, siblings: [{ dots, operation: id as OperationId, at, value: bytes, checksum: crc32(bytes) }] },
  });
  return [record(SET_ASIDE_VALUES, value!), record(SET_ASIDE_KEYS, utf8Encode(key))];
}

/** The leading zeros keep the actor from looking like a marker or a guest. */
const actorOf = (id: string): Actor => ("0".repeat(16) + id) as Actor;
