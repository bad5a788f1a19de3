/**
 * `Bucket.put` and `Bucket.delete`: finds the context for a write whose caller passed none, and orders a key's writes.
 */

import type { BucketPutResult, Context } from "../../api.ts";
import { QuorumError } from "../../base/errors.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { type Clock, joinClocks } from "../../core/replica/dvvset.ts";
import { parseOperation } from "../../driver/request.ts";
import type { Looked } from "../../offline/device-requests.ts";
import type { Planner } from "../../offline/draft.ts";
import type { KeyForms } from "./key-forms.ts";
import type { BucketSteps, Write } from "./read-modify-write.ts";
import type { ReadOptions, Turn, WriteOptions } from "./request-host.ts";
import type { ChosenOptions } from "../call-options.ts";

/** A bulk call reads the key of a larger value first, because a rejected write has to be sent again. */
const PRESUMED_BYTES_MAX = 4_096;

/** The options and single-key operations that `bucket.ts` provides. */
export interface PutSteps<Value>
  extends
    Pick<BucketSteps<Value>, "host" | "versions" | "drafts" | "look" | "write" | "showing">,
    Pick<ChosenOptions<Value>, "overwrites" | "deletesAll"> {
  readonly quorums: ReadOptions & WriteOptions;
  readonly sealed: (address: Key, bytes: Uint8Array) => Uint8Array;
  readonly timed: (asked: Write) => Write;
  readonly halved: (asked: ReadOptions) => ReadOptions;
  readonly lookBeforeWrite: (address: Key, asked: ReadOptions, needsValue?: boolean) => Promise<Looked | undefined>;
  readonly isKnown: (address: Key) => boolean;
  readonly addressOf: (forms: KeyForms, asked: ReadOptions) => Promise<Key>;
  readonly writeAlone: (address: Key, value: Uint8Array | null, asked: Write) => Promise<BucketPutResult | undefined>;
}

export function bucketPuts<Value>(steps: PutSteps<Value>) {
  const { host, versions, drafts, quorums, overwrites, deletesAll } = steps;
  const { sealed, timed, halved, look, lookBeforeWrite, isKnown, addressOf, write, writeAlone, showing } = steps;
  const { seal } = versions;
  /** Whether the last key that the store wrote without having seen it was new, as the keys of an import are. */
  let wasNew = true;

  /** The context for a write whose caller passed none. */
  const seenContext = async (address: Key, asked: ReadOptions): Promise<Context> => {
    const seen = host.seen.of(address);
    // Seen versions are shared by all buckets of the store, so a sealed bucket must check them with its own key.
    const got = seen?.unplaced.length === 0 && !seal ? undefined : await lookBeforeWrite(address, asked);
    if (got !== undefined && seen === undefined) wasNew = got.clock.length === 0;
    if (got !== undefined && seen === undefined) host.seen.add(address, got.clock);
    else if (got !== undefined) host.seen.place(address, got.siblings);
    return drafts.contextOf(address, host.seen.of(address)?.clock ?? []);
  };

  /**
   * The context for a delete whose caller passed none: it covers everything that a fresh read finds. A tombstone that
   * is only a sibling of an unseen value would have no effect for readers that merge values, or when the value has the
   * later timestamp.
   */
  const deleteTerms = async (address: Key, asked: Write): Promise<WriteOptions> => {
    // A retry must not remove what others have written since its first attempt.
    const firstAttempt = host.operations.contextOf(address, asked.operation);
    const got = firstAttempt === undefined ? await lookBeforeDelete(address, asked) : undefined;
    if (got !== undefined && asked.finds !== undefined) {
      const { value, values } = versions.read(address, got.siblings);
      asked.finds({ hasValue: value !== undefined, isMissing: values.length === 0 && got.reached });
    }
    const clock = firstAttempt ?? joinClocks(got?.clock ?? [], host.seen.of(address)?.clock ?? []);
    return { context: drafts.contextOf(address, clock), ...blindDelete(got?.standing, asked.draft?.at) };
  };

  /** Where values are merged, a delete of a key that the device does not know must find the key's versions later. */
  const blindDelete = (standing: Looked["standing"], calledAt = host.wall()): WriteOptions =>
    standing === undefined || standing === "known" || versions.showsNewest || versions.lastWriteWins
      ? {}
      : { conditions: { clearsUntil: calledAt } };

  /** One replica is enough for this read, because the write quorum decides whether the delete succeeds. */
  const lookBeforeDelete = (address: Key, asked: ReadOptions): Promise<Looked | undefined> =>
    lookBeforeWrite(address, asked, true).catch((error: unknown) => {
      if (!(error instanceof QuorumError)) throw error;
      // Under last-write-wins a delete needs no context.
      return versions.lastWriteWins ? undefined : look(address, { ...halved(asked), r: 1, pr: 0 });
    });

  /** Plans a put or a delete with the context that it would get if no node replied. */
  const putPlanner = (address: Key, plain: Uint8Array | null, asked: Write): Planner => {
    const calledAt = host.wall();
    return ({ set, standing }, pending) => {
      const value = plain && sealed(address, plain);
      if (asked.context !== undefined) return { value, options: asked };
      if (seal) versions.unsealed(address, drafts.found(address, { set, standing }).siblings);
      const seen = host.seen.of(address)?.clock;
      const planned = (clock: Clock, more?: WriteOptions) => ({
        value,
        options: { ...asked, context: drafts.contextOf(address, clock), ...more },
      });
      if (seal && host.device.contact.lastWinsPolicy(address, { ...quorums, ...asked }))
        return planned(set.clock, { policy: "siblings" });
      if (plain === null && deletesAll) {
        // A retry uses the context of its first attempt instead.
        if (host.operations.contextOf(address, asked.operation) !== undefined) return undefined;
        return planned(joinClocks(set.clock, seen ?? []), blindDelete(standing, calledAt));
      }
      return planned(overwrites === "seen" ? joinClocks(seen ?? set.clock, pending) : []);
    };
  };

  /** Starts a put or a delete: gives it its operation id, and saves its draft. */
  const begin = (forms: KeyForms, plain: Uint8Array | null, given: WriteOptions): Write => {
    const asked = { operation: host.newOperation(), isCallersId: given.operation !== undefined, ...given };
    if (host.guest()) asked.operation = host.ids().own(parseOperation(asked.operation));
    return { ...asked, draft: drafts.begin(forms, asked, (address) => putPlanner(address, plain, asked)) };
  };

  /** Writes a followed key, or a new key of a bulk call, without the read that the write would otherwise need. */
  const writeFollowed = async (address: Key, value: Uint8Array | null, own: Write, isBulk: boolean) => {
    const seen = host.seen.of(address);
    const isDelete = value === null && deletesAll;
    const needsRead = isDelete || (overwrites === "seen" && seen === undefined);
    const mayRace = own.isCallersId === true || host.device.contact.lastWinsPolicy(address, { ...quorums, ...own });
    if (!needsRead || mayRace || own.finds !== undefined) return undefined;
    const isPresumed = isBulk && wasNew && value !== null && value.length <= PRESUMED_BYTES_MAX;
    const found = drafts.followed(address, own.draft) ?? (isPresumed ? drafts.presumed(address, own) : undefined);
    if (found === undefined) return undefined;
    if (seal) versions.unsealed(address, found.siblings);
    const context = drafts.contextOf(address, joinClocks(found.clock, seen?.clock ?? []));
    const blind = isDelete && { ...blindDelete(found.standing, own.draft?.at), isChecked: true };
    const result = await writeAlone(address, value, { ...own, context, ...blind });
    if (result !== undefined || isDelete) return result;
    wasNew = false;
    return write(address, value, { ...own, context: (await lookBeforeWrite(address, own))?.context ?? context });
  };

  const put = (forms: KeyForms, plain: Uint8Array | null, asked: Write, turn?: Turn): Promise<BucketPutResult> => {
    const writeTo = async (address: Key, value: Uint8Array | null, own: Write) => {
      // A guest may have lost its right, and with it its draft, while the call waited for its turn.
      host.guest()?.assertAllowed("write", address);
      if (own.context !== undefined) return write(address, value, own);
      const result = own.draft && (await writeFollowed(address, value, own, turn !== undefined));
      if (result !== undefined) return result;
      // Under last-write-wins the coordinator would also replace values that this key has not been checked against.
      if (seal && host.device.contact.lastWinsPolicy(address, { ...quorums, ...own })) {
        const context = (await lookBeforeWrite(address, own))?.context;
        return write(address, value, { ...own, context, policy: "siblings" });
      }
      if (value === null && deletesAll) return write(address, value, { ...own, ...(await deleteTerms(address, own)) });
      if (overwrites === "seen") return write(address, value, { ...own, context: await seenContext(address, own) });
      // A write that replaces nothing needs the seal's check too, because a sibling under another key is unreadable.
      if (seal) await lookBeforeWrite(address, own);
      return write(address, value, own);
    };
    const { all, fresh } = forms;
    const inTurn = (work: () => Promise<BucketPutResult>) =>
      turn?.run(asked.endsAt, work) ?? host.inTurn(fresh, asked.endsAt, work);
    if (all.length > 1 && !isKnown(all[0]!))
      return inTurn(async () => {
        const own = timed(asked);
        const address = await addressOf(forms, own);
        const value = plain && sealed(address, plain);
        return showing(address, value, own, () => writeTo(address, value, own));
      });
    const value = plain && sealed(all[0]!, plain);
    const work = () => writeTo(all[0]!, value, timed(asked));
    if (turn || overwrites === "seen" || seal || (value === null && deletesAll))
      return showing(all[0]!, value, asked, () => inTurn(work));
    // Other puts run concurrently. But a put must not overtake a delete that is still reading its context, or the
    // delete would remove it.
    const afterTurns = () => host.inTurn(fresh, asked.endsAt, () => Promise.resolve()).then(work);
    return showing(all[0]!, value, asked, host.hasTurns(fresh) ? afterTurns : work);
  };

  return { begin, put };
}
