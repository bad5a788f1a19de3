/** Adapts a store's bucket requests, followed keys and outbox to a guest. This code is in the guests' lazy chunk. */

import type { PutResult } from "../../api.ts";
import { BoundedMap } from "../../../base/bounded-map.ts";
import { AccessError, OverloadedError, TooManySiblingsError } from "../../../base/errors.ts";
import { GUEST_CLOCK_ENTRIES_MAX } from "../../../core/extensions/access/claims.ts";
import { personIn } from "../../../core/dynamo/protocol/person.ts";
import type { WantedKeys } from "../../../core/extensions/follow/followed.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../../core/dynamo/protocol/message.ts";
import { type Clock, type Dot, covers, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { dotOfWrite } from "../../../core/dynamo/replica/operation-dots.ts";
import { loanIn } from "../../../host/driver/request-errors.ts";
import type { Device } from "../../offline/device.ts";
import { GuestOutbox } from "./guest-outbox.ts";
import { underLoan } from "../../offline/outbox-row.ts";
import { encodeContext } from "../../../host/wire/context.ts";
import type { GuestHost } from "../access/guest-host.ts";
import type { StoreHost } from "../parts.ts";
import { guestOperationIds } from "./guest-operation-ids.ts";
import { GuestPacer } from "./guest-pacer.ts";
import type { CountedWindow, GuestSupport } from "../../offline/guest-support.ts";
import { isAbsence } from "../../offline/kept-requests.ts";
import type { KeyForms } from "./key-forms.ts";
import type { OperationIds } from "../../values/operation-ids.ts";
import { RejectedDots } from "./rejected-dots.ts";
import type { Acknowledged, Got, ReadOptions, RequestHost, SendOptions } from "../../offline/request-host.ts";
import type { RowRequests } from "../../offline/row-requests.ts";

const MOVED_KEYS_MAX = 256;

export class GuestBuckets implements GuestSupport {
  readonly ids: OperationIds;
  readonly outbox: GuestOutbox;
  readonly pacer: GuestPacer;
  readonly #rejected = new RejectedDots();
  /** The last write of each key that was lent a dot. */
  readonly #moved = new BoundedMap<Key, { readonly from: Dot; readonly to: Dot }>(MOVED_KEYS_MAX);
  readonly #store: StoreHost;
  readonly #guest: GuestHost;
  readonly #requests: RequestHost;
  readonly #device: Device;

  constructor(store: StoreHost, requests: RequestHost, device: Device, rowRequests: RowRequests) {
    this.#store = store;
    this.#guest = store.guest()!;
    this.#requests = requests;
    this.#device = device;
    this.ids = guestOperationIds(this.#guest);
    this.pacer = new GuestPacer(requests, () => (device.contact.isCutOff ? undefined : this.#guest.rights));
    this.outbox = new GuestOutbox(store, requests, device, rowRequests);
  }

  assertAllowed(action: "read" | "write", key: Key): void {
    const refusal = this.#guest.refusal(action, key);
    if (refusal !== undefined) throw this.#guest.reported(refusal);
  }

  allowedForms(action: "read" | "write", forms: KeyForms, denial?: AccessError): KeyForms {
    const all = forms.all.filter((form) => this.#guest.refusal(action, form) === undefined);
    // A new error would say that nothing was changed.
    if (all.length === 0 && denial?.mayTakeEffect === true) throw this.#guest.reported(denial);
    if (all.length === 0) this.assertAllowed(action, forms.fresh);
    return { all, fresh: all.includes(forms.fresh) ? forms.fresh : all[0]! };
  }

  readonly get: RequestHost["get"] = (key, options) => {
    this.pacer.onRequest();
    return this.#requests.get(key, options).catch(this.#explain);
  };

  read(key: Key, options: ReadOptions): Promise<Got> {
    this.pacer.onRequest();
    return this.#requests.read(key, options).catch(this.#explain);
  }

  readonly put: RequestHost["put"] = async (address, value, options, terms): Promise<PutResult> => {
    const key = address as Key;
    const { write, prefer } = this.#requests.prepare(key, value, options, terms);
    const { clock, siblings, report } = await this.send(key, write, { ...options, prefer });
    return { context: encodeContext({ key, clock, first: report.coordinator }), siblings, report };
  };

  async send(key: Key, given: ClientWrite, options: SendOptions): Promise<Acknowledged> {
    const row = this.#device.outbox.find(key, given.operation);
    const refusal = this.#guest.ended ?? (row && this.outbox.writerRefusalOf(row));
    if (refusal !== undefined) throw refusal;
    if (given.actor !== undefined) return this.#send(key, given, options, false);
    const write = this.#withDot(key, given);
    return this.#send(key, write, options, true).catch((error: unknown) => {
      // A caller that has chosen the dot must move its outbox entry to the lent one itself.
      const dot = loanIn(error);
      if (dot === undefined) throw error;
      return this.#send(key, underLoan(write, dot), options, true);
    });
  }

  async #send(key: Key, write: ClientWrite, options: SendOptions, choseDot: boolean): Promise<Acknowledged> {
    const bytes = key.length + (write.value?.length ?? 0);
    this.pacer.onRequest(bytes);
    try {
      const seen = this.#contextOf(key, write);
      const context = seen.length > GUEST_CLOCK_ENTRIES_MAX ? await this.#shortened(key, write, seen, options) : seen;
      return await this.#requests.send(key, context === write.context ? write : { ...write, context }, options);
    } catch (error) {
      const to = loanIn(error);
      if (to !== undefined) this.#moved.set(key, { from: dotOfWrite(write), to });
      if (error instanceof OverloadedError) this.pacer.onUnstored(bytes);
      const hasLostRace = error instanceof TooManySiblingsError && write.siblingsMax === 1;
      // A caller that has chosen the dot may send the same write again.
      if (choseDot && (hasLostRace || error instanceof OverloadedError)) this.#rejected.add(key, write);
      return this.#explain(error);
    }
  }

  followRefusal({ prefix, isOneKey }: Pick<WantedKeys, "prefix" | "isOneKey">): Error | undefined {
    return this.#guest.refusal(isOneKey ? "read" : "list", prefix) ?? this.#lockout;
  }

  onRefused(refusal: Error | undefined): void {
    this.#guest.reported(refusal);
  }

  makeRoom(target: string, windows: Iterable<CountedWindow>): AccessError | undefined {
    const { rights } = this.#guest;
    if (rights === undefined) return undefined;
    const { follows } = rights.limits;
    const { role } = rights.terms;
    const open = [...windows].filter(({ refusal }) => refusal === undefined);
    const idle = open.filter(({ isIdle }) => isIdle).slice(0, Math.max(0, open.length + 1 - follows));
    for (const keys of idle) keys.stop();
    if (open.length - idle.length < follows) return undefined;
    return new AccessError(
      `The role "${role}" allows ${follows} live values and lists at once, so ${JSON.stringify(target)} cannot be ` +
        "followed. Nothing was changed. Unsubscribe from some, replace many live values with one live list, or raise " +
        "the role's `limits.follows`.",
      { reason: "limit", role, target },
    );
  }

  /** A write that was built on one that has since been lent a dot must replace it under that dot too. */
  #contextOf(key: Key, { actor, context }: ClientWrite): Clock {
    const { from, to } = this.#moved.get(key) ?? {};
    return from !== undefined && from.actor === actor && to!.actor !== actor && covers(context, from)
      ? joinClocks(context, [to!])
      : context;
  }

  /**
   * A very long context would not fit into a guest's message. It is cut to the entries that cover present versions or
   * are the person's own. A smaller context can only leave a sibling.
   */
  async #shortened(key: Key, { actor }: ClientWrite, context: Clock, { endsAt }: SendOptions): Promise<Clock> {
    const mayRead = this.#guest.refusal("read", key) === undefined;
    const siblings = mayRead ? (await this.read(key, { r: 1, pr: 0, endsAt })).set.siblings : [];
    const needed = new Set([actor, ...siblings.flatMap(({ dots }) => dots.map((dot) => dot.actor))]);
    return context.filter((entry) => needed.has(entry.actor) || personIn(entry.actor) === this.#guest.person);
  }

  #withDot(key: Key, write: ClientWrite): ClientWrite {
    const { contact } = this.#device;
    const context = this.#rejected.cover(key, write.context);
    return contact.dots().assign(key, { ...write, context }, contact.lastWinsPolicy(key, write));
  }

  /** A refusal that may pass, such as an expired grant with a login, counts as being offline if there is a cache. */
  get #lockout(): Error | undefined {
    return this.#guest.ended ?? (this.#device.isUsable ? undefined : this.#store.parts().guest!.verdict);
  }

  /** Members disconnect a guest that they refuse, so its requests fail as if the members were unreachable. */
  readonly #explain = (error: unknown): never => {
    if (error instanceof OverloadedError) this.pacer.onOverloaded();
    throw (isAbsence(error) ? this.#lockout : undefined) ?? error;
  };
}
