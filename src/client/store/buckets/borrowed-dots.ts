/**
 * Borrows a dot before an update of a counter, set or record that has many writers. The value has an entry for each of
 * its writers, just like a clock (`reconcile/own-actors.ts`). Only the holder of an actor's next dot can write under
 * that actor (`core/dynamo/replica/lent-actors.ts`), so the holder can continue the actor's entry in the value too.
 *
 * Only a volatile write borrows. Any other draft has an actor of its own from the moment of the call, and
 * another tab may send that draft. A second result under a lent actor would then count beside it.
 *
 * Limits: the number of loans of KEYS_MAX keys.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import type { Actor, Key, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock, Dot } from "../../../core/dynamo/replica/dvvset.ts";
import { LOANS_MAX, SPARE_ENTRIES_MAX } from "../../../core/dynamo/replica/operation-dots.ts";
import { loanIn } from "../../../host/driver/request-errors.ts";
import type { BucketHost } from "./bucket-host.ts";
import { endOf } from "../../offline/kept-requests.ts";
import type { Wait } from "../../offline/draft.ts";

const KEYS_MAX = 4_096;
/** A value with fewer writers gets a new entry, which costs no round trip. */
const WRITERS_MIN = 16;

const loansOf = new WeakMap<BucketHost, LatestMap<Key, number>>();

/**
 * Resolves with the next dot of an actor whose earlier dots `context` covers, or with undefined if the update should
 * take an actor of its own. `writers` is the number of entries that the value has.
 */
export async function borrowDot(
  host: BucketHost,
  key: Key,
  context: Clock,
  writers: number,
  options: Wait,
): Promise<Dot | undefined> {
  if (writers < WRITERS_MIN || host.device.contact.view === undefined) return undefined;
  const loans = loansOf.get(host) ?? new LatestMap(KEYS_MAX);
  const count = loans.get(key) ?? 0;
  if (count >= LOANS_MAX && writers < SPARE_ENTRIES_MAX) return undefined;
  loansOf.set(host, loans.set(key, count + 1));
  const operation = host.newOperation() as OperationId;
  const actor = (host.self() + operation.slice(16)) as Actor;
  // No coordinator stores this put, which claims to repeat an earlier one and omits its value.
  const unstorable = { value: new Uint8Array(), siblingsMax: 0, omittedChecksum: 0 };
  const write = { ...unstorable, context, operation, actor, lendAbove: 0, at: host.wall(), w: undefined };
  const endsAt = endOf(host, options).part((ms) => ms / 4);
  // After any other failure the update goes ahead without a loan, and meets that failure itself if it lasts.
  return host.send(key, write, { endsAt, signal: options.signal }).then(() => undefined, loanIn);
}
