/** The devices of the workload "days". Each has one or two member tabs, and they meet through a signaling server. */

import type { Prng } from "../../../base/prng.ts";
import { TabringStore } from "../../../client/store/store.ts";
import { defaultParameters } from "../../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { descends } from "../../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord, parseHintAddress } from "../../../core/dynamo/ring/address.ts";
import type { ClosedTab } from "../../../host/driver/hand-in.ts";
import * as memberCode from "../../../host/driver/member-start.ts";
import { MemoryDisk, MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { META_KEY } from "../../../host/driver/node-disk.ts";
import { asError } from "../../../host/driver/request-errors.ts";
import { decodeMeta } from "../../../host/wire/node-meta.ts";
import { decodeRecord } from "../../../host/wire/record.ts";
import { nodeId, randomBytes } from "../../../testing/memory-nodes.ts";
import { type Invariant, InvariantViolation } from "../../checkers/invariant.ts";
import { Sometimes } from "../../checkers/sometimes.ts";
import type { DaysPoint } from "../../application-points.ts";
import { Transcript, formatTime } from "../../transcript.ts";
import { CLUSTER } from "../application/kinds.ts";
import { Line, Network, VirtualTransport } from "../application/network.ts";
import { Database, Locks } from "../application/profile.ts";
import { SignalingRoom } from "../application/signaling-room.ts";
import { PageClock, type SeedClock } from "../application/virtual-time.ts";
import type { FaultyMailbox } from "./faulty-mailbox.ts";
import { Ledger } from "./ledger.ts";

export const SECRET = new Uint8Array(32);
export const PARAMETERS = { ...defaultParameters, partitions: 8 };
const ALONE_CHECK_MS: Millis = 250;
const CLOCK_ERRORS_MS = [-10 * 86_400_000, -3_600_000, -180_000, 180_000, 3_600_000, 10 * 86_400_000];
const PATIENCE_MS: Millis = 120_000;

export interface Device {
  readonly name: string;
  readonly line: Line;
  readonly database: Database;
  readonly locks: Locks;
  readonly slots: Slot[];
  readonly clockAheadMs: Millis;
  /** When its links last died without its pages being told, and when they worked again. */
  silence: { readonly from: Millis; until: Millis } | undefined;
}

export interface Slot {
  readonly name: string;
  readonly device: Device;
  readonly node: NodeId;
  readonly disk: MemoryDisk;
  /** Undefined while the slot's tab is closed. */
  tab: Tab | undefined;
}

export interface Tab {
  readonly slot: Slot;
  readonly store: TabringStore;
  readonly clock: PageClock;
  readonly transport: VirtualTransport;
  readonly openedAt: Millis;
  hasCrashed: boolean;
}

export class Team {
  readonly clock: SeedClock;
  readonly prng: Prng;
  readonly ledger: Ledger;
  readonly network: Network;
  readonly devices: readonly Device[];
  readonly sometimes = new Sometimes();
  readonly transcript = new Transcript(1);
  readonly timeline: string[] = [];
  /** Undefined for the default, which the data never reaches. */
  readonly budget: number | undefined;
  /** Undefined if the server has none. */
  mailbox: FaultyMailbox | undefined;
  onLine: ((line: string) => void) | undefined;
  /** The invariants that do not end the seed. */
  ignored: readonly string[] = [];
  #failure: Error | undefined;

  /** `tabs` has the number of slots of each device. */
  constructor(clock: SeedClock, prng: Prng, tabs: readonly number[], budget: number | undefined) {
    this.clock = clock;
    this.prng = prng;
    this.budget = budget;
    this.ledger = new Ledger(clock.now);
    this.network = new Network(clock, nodeId(1), { cluster: CLUSTER, secret: SECRET }, prng.fork());
    this.network.room = new SignalingRoom(clock, prng.fork());
    let nodes = 0;
    this.devices = tabs.map((count, i) => {
      const [name, database] = [String.fromCharCode(65 + i), new Database(clock, prng.pick([1, 5])!)];
      const clockAheadMs = prng.chance(0.2) ? prng.pick(CLOCK_ERRORS_MS)! : 0;
      const device: Device = {
        name,
        line: new Line(),
        database,
        locks: new Locks(),
        slots: [],
        clockAheadMs,
        silence: undefined,
      };
      device.line.latencyMs = prng.pick([1, 10, 40])!;
      for (let n = 1; n <= count; n++)
        device.slots.push({ name: name + n, device, node: nodeId(++nodes), disk: new MemoryDisk(), tab: undefined });
      return device;
    });
    this.#watchAlone();
  }

  get tabs(): Tab[] {
    return this.devices.flatMap(({ slots }) => slots.flatMap(({ tab }) => tab ?? []));
  }

  async open(slot: Slot, founds = false): Promise<Tab> {
    const { device, node, disk } = slot;
    this.note(`${slot.name} opens as node ${Number.parseInt(node, 16)}, its clock ${device.clockAheadMs} ms ahead`);
    const transport = new VirtualTransport(this.network, { self: node, line: device.line });
    this.mailbox?.attach(transport);
    const page = { clock: new PageClock(this.clock, device.clockAheadMs), hasCrashed: false };
    const store = new TabringStore({
      node,
      cluster: CLUSTER,
      secretBytes: SECRET,
      memberCode,
      storage: this.#watched(new MemoryStorage({ disk }), slot),
      transport,
      clock: page.clock,
      random: randomBytes(this.prng.uint32()),
      zone: device.name,
      device: device.database.connect(page),
      inTurnOfTabs: device.locks.of(page),
      closedTabs: async () => device.slots.flatMap(closedTabOf),
      copyBytesMax: this.budget,
    });
    slot.tab = Object.assign(page, { slot, store, transport, openedAt: this.clock.now() });
    await this.wait(store.open(founds ? PARAMETERS : undefined), `the opening of ${slot.name}`);
    return slot.tab;
  }

  /** A tab that is closed runs only until its current task ends. One that crashes does not call `close`. */
  close(tab: Tab, crashes = false): void {
    this.note(`${tab.slot.name} ${crashes ? "crashes" : "closes"}`);
    if (isSeenByServer(tab)) this.ledger.onLeft(tab.slot.name);
    tab.slot.tab = undefined;
    tab.hasCrashed = crashes;
    if (!crashes) tab.store.close().catch(this.onError);
    tab.clock.isStopped = true;
    void tab.transport.close();
    tab.slot.device.locks.release(tab);
  }

  /** The operating system closes the sockets of a killed browser. Its links just fall silent. */
  kill(device: Device, how: "is killed" | "loses power"): void {
    this.note(`${device.name} ${how}`);
    if (how === "loses power") device.line.silence = "both";
    device.line.linkSilence = "both";
    this.network.applyLines();
    for (const { tab } of device.slots) if (tab !== undefined) this.close(tab, true);
    this.reached("device is killed");
  }

  /** Silences the links of a device that the signaling server goes on seeing. */
  cutLinks(device: Device, direction: Line["linkSilence"]): void {
    this.note(`the links of ${device.name} die: ${direction}`);
    device.line.linkSilence = direction;
    device.silence = { from: this.clock.now(), until: Infinity };
    this.network.applyLines();
    this.reached("links die silently");
  }

  restartServer(): void {
    this.note("the signaling server restarts");
    this.network.room!.restart();
    this.mailbox?.restart();
    this.reached("signaling server restarts");
  }

  strikeMailbox(): void {
    const what = this.mailbox?.strike();
    if (what === undefined) return;
    this.note(`the mailbox ${what}`);
    this.reached(`mailbox ${this.mailbox!.fault!}`);
  }

  /** Also ends `cutLinks`. */
  setOnline({ name, line, silence }: Device, isOnline: boolean): void {
    if (line.linkSilence !== "none") {
      this.note(`the links of ${name} work again`);
      line.linkSilence = "none";
      if (silence !== undefined) silence.until = Math.min(silence.until, this.clock.now());
      this.network.applyLines();
    }
    if (isOnline === (line.silence === "none")) return;
    this.note(`${name} is ${isOnline ? "online" : "offline"}`);
    line.isUnplugged = !isOnline;
    this.network.setSilence(line, isOnline ? "none" : "both");
  }

  /** Skips a time in which all tabs are closed. */
  async skip(ms: Millis): Promise<void> {
    await this.pass(500);
    this.clock.time += ms;
    this.note(`${Math.round(ms / 3_600_000)} hours have passed`);
  }

  async pass(ms: Millis): Promise<void> {
    await this.clock.pass(ms);
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Fails unless `fault` returns undefined within `msMax`. It is asked twice a second. */
  async expect(invariant: Invariant, msMax: Millis, fault: () => string | undefined): Promise<void> {
    const endsAt = this.clock.now() + msMax;
    while (fault() !== undefined && this.clock.now() < endsAt) await this.pass(500);
    const left = fault();
    if (left !== undefined) this.fail(invariant, `after ${msMax / 1_000} s, ${left}`);
    await this.pass(0);
  }

  async wait<Result>(promise: Promise<Result>, what: string): Promise<Result> {
    let isSettled = false;
    promise.finally(() => (isSettled = true)).catch(() => undefined);
    await this.clock.until(() => isSettled || this.#failure !== undefined, PATIENCE_MS);
    if (this.#failure !== undefined) throw this.#failure;
    if (!isSettled) throw new InvariantViolation("answered", `${what} does not end`);
    return promise;
  }

  note(text: string): void {
    if (this.#failure !== undefined) return;
    const line = `${formatTime(this.clock.now())} ${text}`;
    this.transcript.add(line);
    this.timeline.push(line);
    this.onLine?.(line);
  }

  reached(point: DaysPoint): void {
    this.sometimes.count(point);
  }

  /** Records the first violation instead of throwing it, because most checks run inside callbacks of a store. */
  fail(invariant: Invariant, message: string): void {
    if (!this.ignored.includes(invariant)) this.onError(new InvariantViolation(invariant, message));
  }

  readonly onError = (error: unknown): void => {
    this.note(String(error));
    this.#failure ??= asError(error);
  };

  #watched(storage: MemoryStorage, { name, device, disk }: Slot): MemoryStorage {
    const commit = storage.commit.bind(storage);
    storage.commit = (writes, durability) => {
      for (const { store, key, value } of writes) {
        if (value === null || (store !== "records" && store !== "hints")) continue;
        const own = store === "hints" ? parseHintAddress(key).key : keyOfRecord(key);
        const [{ set }, before] = [decodeRecord(value), store === "records" && disk.stores.records.get(key)];
        if (before && !descends(set.clock, decodeRecord(before).set.clock))
          this.fail("no-lost-write", `${name} replaces its record of ${own} with one that lacks a version`);
        this.ledger.onStored(device.name, name, own, set);
      }
      return commit(writes, durability);
    };
    return storage;
  }

  #watchAlone(): void {
    const online = this.tabs.filter(({ transport }) => transport.line.silence === "none");
    const [device, other] = new Set(online.map(({ slot }) => slot.device));
    if (other === undefined && online.some(({ transport }) => transport.seedState === "connected"))
      this.ledger.onAlone(device!.name);
    this.clock.after(ALONE_CHECK_MS, () => this.#watchAlone());
  }
}

const isSeenByServer = ({ transport }: Tab): boolean =>
  transport.line.silence === "none" && transport.seedState === "connected";

function closedTabOf({ node, disk, tab }: Slot): ClosedTab[] {
  const meta = tab === undefined ? disk.stores.meta.get(META_KEY) : undefined;
  return meta ? [{ node, meta: decodeMeta(meta), isFrozen: false, storage: () => new MemoryStorage({ disk }) }] : [];
}
