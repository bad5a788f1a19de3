/**
 * A member's use of its server's mailbox (`host/mailbox`). It starts that code once a server has announced a mailbox,
 * ends the wait of the outbox's entries that the mailbox has, and tells the rest of the store what is yet to be read.
 */

import type { StoreEvents, StoreStatus } from "../api.ts";
import type { Heard } from "../../core/dynamo/membership/cluster-state.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { descends } from "../../core/dynamo/replica/dvvset.ts";
import type { KeyedRecord } from "../../core/extensions/follow/followed.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import type { DialMailbox } from "../../host/driver/ports.ts";
import type { MailboxSync } from "../../host/mailbox/mailbox-sync.ts";
import type { Visits } from "../../host/wire/known-visits.ts";
import type { Device } from "../offline/device.ts";
import type { MailboxContact } from "../offline/node-host.ts";
import type { Row } from "../offline/outbox-row.ts";
import { parseSecret } from "./access/secret.ts";
import type { StoreHost } from "./parts.ts";

const loadSync = onDemand("the mailbox", () => import("../../host/mailbox/mailbox-sync.ts"));
const LOAD_AGAIN_MS = 5_000;

/** An entry that asks for its own quorum goes on waiting for that. */
const awaitsDeposit = ({ state, w }: Row): boolean => state === "stored" && w === undefined;

/** The use of one server's mailbox. `sync` is undefined until its code has loaded, which may have failed. */
interface Use {
  readonly dial: DialMailbox;
  sync?: MailboxSync;
  hasFailed?: true;
}

export class StoreMailbox implements MailboxContact {
  readonly #host: StoreHost;
  readonly #device: Device;
  readonly #warn: (warning: StoreEvents["warning"]) => void;
  readonly #onChange: () => void;
  #use: Use | undefined;
  #isClosed = false;
  /** What the last status was told. */
  #told: { readonly state: StoreStatus["mailbox"]; readonly heard: string } = { state: undefined, heard: "" };

  /** `onChange` is called when `isDeposited` may have changed. */
  constructor(host: StoreHost, device: Device, warn: (warning: StoreEvents["warning"]) => void, onChange: () => void) {
    this.#host = host;
    this.#device = device;
    this.#warn = warn;
    this.#onChange = onChange;
    device.watch(() => this.#use?.sync?.onChange(device.outbox.count.current > 0));
  }

  get state(): StoreStatus["mailbox"] {
    const { transport } = this.#host.parts();
    if (this.#isClosed || !this.#applies) return undefined;
    if (transport.mailbox !== undefined) return this.#stateOf(transport.mailbox);
    return !this.#hasServer && this.#device.facts.has("has-mailbox") ? "unreachable" : undefined;
  }

  get isReading(): boolean {
    return this.state === "reading";
  }

  get isRead(): boolean {
    return this.state === "connected";
  }

  get mayHaveNews(): boolean {
    const { state } = this;
    return state === "reading" || (state === "unreachable" && (!this.#host.parts().transport.mailbox || this.#isCut));
  }

  get isDeposited(): boolean {
    return this.isRead && this.#use!.sync!.isDeposited;
  }

  /** Changes with each deposit. */
  get version(): number {
    return this.#use?.sync?.version ?? 0;
  }

  get unsettled(): MailboxContact["unsettled"] {
    return this.#use?.sync?.unsettled ?? [];
  }

  heard(visits: Visits): Heard[] {
    return this.#use?.dial === this.#host.parts().transport.mailbox ? (this.#use?.sync?.heard(visits) ?? []) : [];
  }

  /** See `MailboxSync.end`. A member with too much data for deposits may still have made some earlier. */
  async end(how: "delete" | "leave"): Promise<boolean> {
    const dial = this.#host.parts().transport.mailbox;
    if (this.#use !== undefined || dial === undefined || this.#isCut) return (await this.#use?.sync?.end(how)) === true;
    const sync = this.#newSync(await loadSync(), dial);
    return sync.end(how).finally(() => sync.close(false));
  }

  /** The replica begins to store a record. */
  onRecord(): void {
    this.#use?.sync?.onChange(true);
  }

  /** The node must not be in the middle of a step. */
  onStatus(): void {
    const { transport } = this.#host.parts();
    const dial = this.#applies && !this.#isCut && !this.#isTooLarge ? transport.mailbox : undefined;
    if (this.#hasServer && transport.mailbox === undefined) this.#device.facts.set("has-mailbox", false);
    if (dial !== this.#use?.dial) {
      this.#use?.sync?.close(false);
      this.#use = dial && { dial };
      if (this.#use !== undefined) void this.#start(this.#use);
    }
    this.#use?.sync?.onChange(false);
    this.#tell();
  }

  /** A restored page opens its store again. */
  open(): void {
    this.#isClosed = false;
  }

  close(): void {
    this.#use?.sync?.close(true);
    this.#use = undefined;
    this.#isClosed = true;
  }

  /** Hints are copies, so they are safe only where copies are (`core/extensions/copies/copy-budget.ts`). */
  get #applies(): boolean {
    const { light, capacity, copyBytesMax, reapAfterMs = Infinity } = this.#host.parts();
    if (light === true || capacity === 0 || copyBytesMax === 0 || reapAfterMs < Infinity) return false;
    const { view, allowsCopies } = this.#host.driver();
    return view === undefined || allowsCopies;
  }

  /** Whether a server would have announced its mailbox by now. */
  get #hasServer(): boolean {
    const { seedState, visits } = this.#host.parts().transport;
    return seedState !== "connecting" && visits !== "unknown" && visits?.isLost !== true;
  }

  /** The mailbox would bridge a simulated partition. */
  get #isCut(): boolean {
    return this.#host.isCut();
  }

  /** A member that has only its share cannot tell what the mailbox lacks. */
  get #isTooLarge(): boolean {
    const { view, keepsCopies } = this.#host.driver();
    return view !== undefined && !keepsCopies;
  }

  #stateOf(dial: DialMailbox): StoreStatus["mailbox"] {
    if (this.#isTooLarge) return "full";
    if (this.#isCut) return "unreachable";
    if (dial !== this.#use?.dial) return "reading";
    return this.#use.sync?.state ?? (this.#use.hasFailed ? "unreachable" : "reading");
  }

  async #start(use: Use): Promise<void> {
    const [code] = await Promise.all([loadSync().catch(() => undefined), this.#host.driver().started]);
    if (this.#use !== use) return;
    if (code === undefined) {
      use.hasFailed = true;
      this.#host.parts().clock.after(LOAD_AGAIN_MS, () => void this.#start(use));
      return this.#tell();
    }
    use.sync = this.#newSync(code, use.dial);
  }

  #newSync(code: Awaited<ReturnType<typeof loadSync>>, dial: DialMailbox): MailboxSync {
    const [parts, driver] = [this.#host.parts(), this.#host.driver()];
    const { outbox, contact } = this.#device;
    const { node, cluster, clock, random, storage, expects } = parts;
    const host = {
      ...{ node, cluster, clock, random, storage, expects, driver },
      secret: parts.secretBytes ?? parseSecret(parts.invite!.secret)!,
      unspread: (): Key[] => [...outbox.keys()].filter((key) => outbox.rowsOf(key).some(awaitsDeposit)),
      hasUnspread: () => outbox.count.current > 0,
      isLinked: () => contact.links.reachable.size > contact.links.reachableHere,
      onDeposited: (records: readonly KeyedRecord[]) => this.#onDeposited(records),
      onChange: () => this.#tell(),
    };
    return new code.MailboxSync(host, dial);
  }

  /** The replica keeps the write, and deposits it again if the mailbox loses it, so its entry has no further use. */
  #onDeposited(records: readonly KeyedRecord[]): void {
    const { outbox } = this.#device;
    outbox.together(() => {
      for (const { key, set } of records)
        for (const row of outbox.rowsOf(key))
          if (awaitsDeposit(row) && descends(set.clock, row.clock)) outbox.remove(row);
    });
  }

  #tell(): void {
    const { facts } = this.#device;
    const { visits } = this.#host.parts().transport;
    const sync = this.#use?.sync;
    const { state } = this;
    if (state !== this.#told.state && state === "full")
      this.#warn({ kind: "mailbox-full", key: sync?.limit ?? "cluster", count: 1 });
    if (sync?.exists === false && facts.has("has-mailbox")) this.#warn({ kind: "mailbox-lost", key: "", count: 1 });
    if (sync?.exists !== undefined) facts.set("has-mailbox", sync.exists);
    const heard = typeof visits === "object" ? JSON.stringify([this.heard(visits), this.unsettled]) : "";
    if (state !== this.#told.state || heard !== this.#told.heard) this.#host.statusChanged();
    this.#told = { state, heard };
    this.#onChange();
  }
}
