/** Gives a bucket's calls their drafts (`offline/drafts.ts`), and shows them what the device knows of a key. */

import type { Context, GetResult } from "../../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import type { Key, Millis } from "../../core/protocol/identifiers.ts";
import { EMPTY } from "../../core/replica/dvvset.ts";
import { within } from "../../driver/time-limit.ts";
import type { Base, Draft, Planner } from "../../offline/draft.ts";
import { encodeContext } from "../../wire/context.ts";
import { isLiveAt, readableAt } from "../expiry.ts";
import type { BucketHost } from "./bucket-host.ts";
import type { KeyForms } from "./key-forms.ts";
import type { ReadOptions, WriteOptions } from "./request-host.ts";

/** The record that a write is computed from, whether a read or the device has supplied it. */
export type Found = Pick<GetResult, "siblings" | "clock" | "context"> & Partial<Pick<Base, "standing">>;

/** The longest that a call waits for the disk to drop its draft. */
const WITHDRAWAL_MS: Millis = 250;

type Asked = ReadOptions & WriteOptions;

export class BucketDrafts {
  readonly #host: BucketHost;
  /** The bucket's own options. Undefined if it has `offline: "fail"`. */
  readonly #defaults: Asked | undefined;

  constructor(host: BucketHost, defaults: Asked | undefined) {
    this.#host = host;
    this.#defaults = defaults;
  }

  /** Saves a call's draft. Returns undefined for a call that never uses the outbox. */
  begin({ all, fresh }: KeyForms, asked: Asked, plannerOf: (address: Key) => Planner): Draft | undefined {
    const { device, drafts } = this.#host;
    const defaults = this.#defaults;
    if (defaults === undefined || asked.signal?.aborted === true || !device.serves(fresh, { ...defaults, ...asked }))
      return undefined;
    const address = (all.length > 1 ? all.find((form) => device.knows(form)) : undefined) ?? fresh;
    const planner = plannerOf(address);
    const withDefaults: Planner = (...known) => {
      const plan = planner(...known);
      return plan && { value: plan.value, options: { ...defaults, ...plan.options } };
    };
    return drafts.begin(address, Object.assign(withDefaults, { replacesShown: planner.replacesShown }));
  }

  /** Runs a call, and ends its draft afterwards. */
  async during<Result>(draft: Draft | undefined, call: () => Promise<Result>): Promise<Result> {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof NotReadyError) || draft?.row === undefined || this.#host.device.isOpen) throw error;
      throw new NotReadyError(
        "The store was closed before a node confirmed the write. The write is in this device's outbox, and is sent " +
          "when the store is next open. Do not repeat it.",
      );
    } finally {
      const ending = this.end([draft]);
      if (ending !== undefined) await ending;
    }
  }

  /**
   * Ends the drafts of a call. If any is withdrawn, returns a promise for when the disk has dropped it, because a crash
   * before then would deliver a write that its caller was told had not happened.
   */
  end(ended: readonly (Draft | undefined)[]): Promise<void> | undefined {
    const host = this.#host;
    const { device, drafts } = host;
    // The write stays counted until the call ends, so that `unspread` does not report it as saved before its error.
    const isHeld = ended.some((draft) => draft?.row !== undefined && device.outbox.holds.isOwn(draft.row));
    const uncount = isHeld ? device.outbox.countCall() : undefined;
    for (const draft of ended) if (draft !== undefined) drafts.end(draft);
    return (
      uncount && within(host, host.now() + WITHDRAWAL_MS, device.flush(), "the device's disk").then(uncount, uncount)
    );
  }

  found(address: Key, { set, standing }: Base): Found {
    const wall = this.#host.wall();
    const siblings = set.siblings.map((sibling) => readableAt(wall, sibling));
    return { siblings, clock: set.clock, context: this.contextOf(address, set.clock), standing };
  }

  /**
   * The record of a key whose changes the members are pushing, which saves a call its read. The record may be a moment
   * old, so the call must write on condition that nobody else has written. Undefined if the call has to read.
   */
  followed(address: Key, draft: Draft | undefined): Found | undefined {
    const { followed, device } = this.#host;
    const record = draft?.key === address ? followed.recordOf(address) : undefined;
    if (record?.isLive !== true || device.rowsToRead(address).some(({ isStored }) => !isStored)) return undefined;
    return this.found(address, device.baseOf(address, record.set));
  }

  /** Like `followed`, for a key that is probably new. Undefined if only a read can find all of its versions. */
  presumed(address: Key, { draft, w }: WriteOptions): Found | undefined {
    const host = this.#host;
    const { device } = host;
    if (draft?.key !== address || device.knows(address)) return undefined;
    if (!device.contact.isEveryCopyComplete(address, w ?? this.#defaults?.w)) return undefined;
    if (host.guest()?.followRefusal({ prefix: address, isOneKey: true }) !== undefined) return undefined;
    return this.found(address, { set: EMPTY, standing: "unknown" });
  }

  /** The keys with a value that the device knows under these prefixes, going by the writes whose calls have ended. */
  known({ all }: KeyForms): Map<Key, Found["clock"]> {
    const { followed, device } = this.#host;
    const keys = this.#defaults === undefined ? [] : all.flatMap((prefix) => device.keys(prefix));
    const wall = this.#host.wall();
    return new Map(
      keys.flatMap((key) => {
        const stored = followed.recordOf(key)?.set ?? device.cache.get(key);
        const { clock, siblings } = device.outbox.over(key, stored, device.rowsToRead(key));
        return siblings.some((one) => isLiveAt(wall, one)) ? [[key, clock] as const] : [];
      }),
    );
  }

  contextOf(key: Key, clock: Found["clock"]): Context {
    return encodeContext({ key, clock, first: this.#host.self() });
  }
}
