/**
 * Sends the unsent files that no call is sending, such as those of a closed tab; see `file-sending.ts`. It needs no
 * seal and no code from `tabring/files`, so any tab of the browser can do it. It is also the device's interface to
 * `tabring/files`.
 */

import { AccessError } from "../../base/errors.ts";
import { isDormant, isGone } from "../../core/dynamo/membership/membership.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import { type Kept, isAbsence, isComplete, keptGet, pause } from "./kept-requests.ts";
import type { Got, RequestHost } from "./request-host.ts";
import type { NodeHost } from "./node-host.ts";
import { type DeviceFile, isManifestKey } from "./device-files.ts";
import type { Device } from "./device.ts";
import type { Drafts } from "./drafts.ts";
import type { FileSending, SendingHost, replicate, takeBack } from "./file-sending.ts";
import { type Row, isUnsentFile } from "./outbox-row.ts";
import type { Sender } from "./sender.ts";

const sendingCode = onDemand("unsent files", () => import("./file-sending.ts"));

const FILES_IN_FLIGHT = 2;
const RETRY_MS: Millis = 1_000;
const REJECTED_MS: Millis = 30_000;
/** A member that has reached its signaling server for this long, and no other member, is not merely in a tunnel. */
const ALONE_MS: Millis = 30_000;

interface Host extends RequestHost, Pick<SendingHost, "newOperation"> {
  undeliverable(key: Key, error: Error): void;
  /** What the device has from nodes, in its cache or in a live list. */
  storedOf(key: Key): DvvSet;
}

export class FileDelivery {
  readonly device: Device;
  /** `tabring/files` sets this, so that it works offline. Other pages load the code when they find an unsent file. */
  code!: {
    readonly FileSending: typeof FileSending;
    readonly replicate: typeof replicate;
    readonly takeBack: typeof takeBack;
  };
  readonly #host: Host & SendingHost;
  readonly #store: NodeHost;
  /** The keys that may have an unsent file. */
  readonly #keys = new Set<Key>();
  /** This tab's claims, by the prefix of their chunks. */
  readonly #claims = new Map<string, FileSending>();
  readonly #resuming = new Set<string>();
  readonly #retryAt = new WeakMap<Row, Millis>();
  readonly #reported = new WeakSet<Row>();
  #cancelTimer: (() => void) | undefined;
  #aloneSince = Infinity;
  #isDiskFull = false;

  constructor(host: Host, store: NodeHost, device: Device, drafts: Drafts, sender: Sender) {
    this.device = device;
    this.#host = {
      ...host,
      bytesPerSecond: () => store.guest()?.rights?.limits.bytesPerSecond ?? Infinity,
      rowOf: (key, write) => drafts.finalRow(key, write),
      deliver: (row) => sender.sendManifest(row),
      writersNow: (key, hasFailed) => this.#writersNow(key, hasFailed),
    };
    this.#store = store;
    device.watch((keys) => {
      for (const key of keys) if (device.outbox.rowsOf(key).some(isUnsentFile)) this.#keys.add(key);
      this.#schedule();
    });
    host.closed.addEventListener("abort", () => {
      this.#cancelTimer?.();
      for (const sending of this.#claims.values()) void sending.end();
    });
  }

  onStatus(): void {
    const isAlone = this.#store.parts().transport.seedState === "connected" && this.#holders(isGone).length === 1;
    this.#aloneSince = isAlone ? Math.min(this.#aloneSince, this.#host.now()) : Infinity;
    // A member's node shares the browser's quota with the cache.
    const wasFull = this.#isDiskFull;
    this.#isDiskFull = this.#store.driver().diskRefusal !== undefined;
    if (this.#isDiskFull && !wasFull) void this.device.files.onFullDisk();
    this.#resumeDue();
  }

  assertOpen(): void {
    this.#store.assertOpen();
  }

  /** What this tab knows of a key, including its outbox entries. */
  known(key: Key): DvvSet {
    const { device } = this;
    // A delete that has not read its key yet must stay, or the versions that it has to remove would survive.
    const rows = device.outbox.rowsOf(key).filter(({ clearsUntil }) => clearsUntil === undefined);
    return device.outbox.over(key, this.#host.storedOf(key), rows);
  }

  /** Reads a key from the nodes alone, and caches it. Undefined if no node replies. */
  async read(key: Key): Promise<Kept<Got> | undefined> {
    const { contact, cache } = this.device;
    while (contact.isCutOff && this.device.patienceMs(true) > 0 && !this.#host.closed.aborted)
      await pause(this.#host, RETRY_MS / 50, this.#host.closed);
    if (contact.isCutOff) return undefined;
    const since = cache.tick;
    try {
      const got = await keptGet(this.#host, key, {}, true);
      this.device.over(key, got.set, isComplete(got) ? since : undefined);
      return got;
    } catch (error) {
      if (isAbsence(error) || (error as { readonly code?: unknown }).code === "overloaded") return undefined;
      throw error;
    }
  }

  /** Claims a file for `work`, even if it is being sent. */
  async sending<Result>(file: DeviceFile, work: (sending: FileSending) => Promise<Result>): Promise<Result> {
    const { device } = this;
    await this.#claims.get(file.prefix)?.end();
    const sending = new this.code.FileSending(
      this.#host,
      device,
      file,
      device.hasEntryFor(file) ? await device.files.progressOf(file) : undefined,
    );
    void this.#claims.get(file.prefix)?.end();
    this.#claims.set(file.prefix, sending);
    try {
      return await work(sending);
    } finally {
      if (this.#claims.get(file.prefix) === sending) this.#claims.delete(file.prefix);
      await sending.end();
    }
  }

  /** Counts a file in `unspread` until its chunks have left a member that has no device disk, and so no outbox. */
  async countUntilSent({ prefix, count }: DeviceFile): Promise<void> {
    const host = this.#host;
    const release = this.device.outbox.countCall();
    for (let index = 0; index < count && !host.closed.aborted;) {
      const key = `${prefix}${index}` as Key;
      const w = this.#writersNow(key);
      // A chunk that no node has was collected.
      const isCollected = (error: { readonly code?: unknown }) => error.code === "storage";
      if (w !== undefined && (await this.code.replicate(host, this.device, key, w).then(() => true, isCollected)))
        index++;
      else await pause(host, RETRY_MS, host.closed);
    }
    release();
  }

  /** Makes one attempt to have each chunk of a file on more than one device. Returns whether it has succeeded. */
  async spread({ prefix, count }: DeviceFile): Promise<boolean> {
    for (let index = 0; index < count && this.needsOtherNode; index++) {
      const key = `${prefix}${index}` as Key;
      const w = this.#writersNow(key);
      if (
        w === undefined ||
        (await this.code.replicate(this.#host, this.device, key, w).catch(() => undefined)) === undefined
      )
        return false;
    }
    return true;
  }

  /** Whether a chunk that only this node has stored is still on this device although it could be elsewhere. */
  get needsOtherNode(): boolean {
    const { view } = this.device.contact;
    if (view === undefined || view.parameters.n === 1 || this.#host.now() - this.#aloneSince >= ALONE_MS) return false;
    // From inside a tunnel, all other members soon look dormant.
    const holders = this.#holders((member) => isGone(member) && !isDormant(member));
    return holders.length > 1 && holders.some(({ node }) => node === this.#host.self());
  }

  #holders(isAbsent: typeof isGone) {
    return this.device.contact.view?.members.filter((member) => member.capacity > 0 && !isAbsent(member)) ?? [];
  }

  #writersNow(key: Key, hasFailed = true): number | undefined {
    const { contact } = this.device;
    // The request then fails with the reason.
    if (this.#host.guest()?.outbox.hasEnded) return 1;
    const reachable = contact.count();
    // The mailbox takes the place of another device, so it must have the chunks before the manifest.
    const mailbox = this.#store.mailbox();
    const usesMailbox = mailbox.isRead && (contact.state === "alone" || contact.state === "only-device");
    if (usesMailbox && isManifestKey(key) && !mailbox.isDeposited) return undefined;
    const least = this.needsOtherNode && !usesMailbox ? 2 : 1;
    if (reachable < least || (least > 1 && contact.state === "offline")) return undefined;
    // A light client's member may reach nodes that the client has no link to.
    const possible = contact.isLight && !hasFailed ? Math.max(reachable, contact.presentHolders) : reachable;
    return Math.max(least, Math.min(contact.writersAsked(key, undefined), possible));
  }

  #schedule(): void {
    if (this.#keys.size === 0 || this.#host.closed.aborted) return;
    this.#cancelTimer ??= this.#host.after(RETRY_MS, () => {
      this.#cancelTimer = undefined;
      this.#resumeDue();
    });
  }

  #resumeDue(): void {
    if (this.#host.closed.aborted) return;
    for (const key of this.#keys) {
      const rows = this.device.outbox.rowsOf(key).filter(isUnsentFile);
      if (rows.length === 0) this.#keys.delete(key);
      for (const row of rows) if (this.#resuming.size < FILES_IN_FLIGHT && this.#isDue(row)) void this.#resume(row);
    }
    this.#schedule();
  }

  #isDue(row: Row): boolean {
    const { prefix } = row.file!;
    if (this.#claims.has(prefix) || this.#resuming.has(prefix)) return false;
    if ((this.#retryAt.get(row) ?? 0) > this.#host.now()) return false;
    if (row.file!.isUncut) return true;
    return this.#writersNow(row.key) !== undefined && (this.#host.guest()?.outbox.deferralOf(row) ?? 0) <= 0;
  }

  async #resume(row: Row): Promise<void> {
    const host = this.#host;
    const { files } = this.device;
    const file = { ...row.file!, key: row.key };
    let waitMs = RETRY_MS;
    this.#resuming.add(file.prefix);
    try {
      this.code ??= await sendingCode();
      if (host.closed.aborted) return;
      if (files.claimantOf(await files.progressOf(file)) === undefined && !this.#claims.has(file.prefix))
        await this.sending(file, (sending) =>
          sending.unlessPaused(sending.sendChunks(() => undefined).then(() => sending.publish())),
        );
    } catch (error) {
      if (!(await host.guest()?.outbox.onFailure(row, error)) && !(error instanceof AccessError)) {
        if (!this.#reported.has(row) && !host.closed.aborted) host.undeliverable(row.key, error as Error);
        this.#reported.add(row);
        waitMs = REJECTED_MS;
      }
      const isRefused = [...this.device.outbox.refused].some((each) => each.file?.prefix === file.prefix);
      if (isRefused && error instanceof AccessError && error.reason === "quota")
        await this.code.takeBack(host, this.device, file).catch(() => undefined);
    }
    this.#retryAt.set(row, host.now() + waitMs);
    this.#resuming.delete(file.prefix);
    this.#resumeDue();
  }
}
