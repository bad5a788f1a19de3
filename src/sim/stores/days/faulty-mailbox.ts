/**
 * The signaling server's mailbox in the workload "days,mailbox". Its sockets follow the devices' lines, and each seed
 * gives it at most one kind of fault, which strikes between and during the meetings.
 */

import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import type { DialMailbox } from "../../../host/driver/ports.ts";
import type { StoredBox } from "../../../host/mailbox/memory-boxes.ts";
import { MemoryMailbox } from "../../../host/mailbox/memory-mailbox.ts";
import { EMPTY_HEAD, SealedBox } from "../../../host/mailbox/sealed-box.ts";
import type { Prng } from "../../../base/prng.ts";
import { CLUSTER } from "../application/kinds.ts";
import type { VirtualTransport } from "../application/network.ts";
import type { SeedClock } from "../application/virtual-time.ts";

export const MAILBOX_FAULTS = ["loses", "repeats", "withholds", "alters", "is full"] as const;
export type MailboxFault = (typeof MAILBOX_FAULTS)[number];

/** The server notices a dead socket this late. */
const SILENT_MS: Millis = 75_000;
/** One large card exceeds this. */
const FULL_BYTES = 20_000;

export class FaultyMailbox {
  readonly fault: MailboxFault | undefined;
  readonly #clock: SeedClock;
  readonly #prng: Prng;
  readonly #mailbox: MemoryMailbox;
  readonly #sealed: SealedBox;
  /** Earlier states of the box, which it may repeat. */
  readonly #past: StoredBox[] = [];
  /** The transports whose sockets the server still has, and since when their lines have been silent. */
  readonly #silentSince = new Map<VirtualTransport, Millis | undefined>();

  constructor(clock: SeedClock, prng: Prng, secret: Uint8Array, fault: MailboxFault | undefined) {
    this.fault = fault;
    this.#clock = clock;
    this.#prng = prng;
    this.#mailbox = new MemoryMailbox(clock, fault === "is full" ? { clusterBytesMax: FULL_BYTES } : true, () => {});
    this.#sealed = new SealedBox(CLUSTER, secret, (count) => new Uint8Array(count));
    this.#watchSockets();
  }

  /** What a member would find in the box. */
  get records(): Map<Key, DvvSet> {
    const [entry] = this.#mailbox.boxes.entries.values();
    const sealedOf = (part: number) => entry?.slots.get(this.#sealed.slotOf(part));
    const parts = [...EMPTY_HEAD.sums.keys()].filter(sealedOf);
    return new Map(parts.flatMap((part) => this.#sealed.openPart(part, sealedOf(part)!)).map((it) => [it.key, it.set]));
  }

  /** Offers the mailbox whenever the transport is in the room, as a new function for each stay. */
  attach(transport: VirtualTransport): void {
    let dial: DialMailbox | undefined;
    const onRoom = transport.onRoom.bind(transport);
    transport.onRoom = (present) => {
      dial = present && (dial ?? ((receive) => this.#dial(transport, receive)));
      onRoom(present);
    };
    Object.defineProperty(transport, "mailbox", { get: () => dial });
  }

  restart(): void {
    this.#mailbox.restart();
  }

  /** Returns what the mailbox has done, if anything. The sockets that are open are not told. */
  strike(): string | undefined {
    const prng = this.#prng;
    const { entries } = this.#mailbox.boxes;
    const [id, entry] = [...entries][0] ?? [];
    if (id === undefined || entry === undefined) return undefined;
    const old = prng.pick(this.#past) ?? entry;
    this.#past.push(entry);
    const withSlots = (change: (bytes: Uint8Array, slot: number) => Uint8Array | undefined) => {
      const slots = [...entry.slots].map(([slot, it]) => [slot, prng.chance(0.3) ? change(it, slot) : it] as const);
      entries.set(id, { ...entry, slots: new Map(slots.flatMap(([slot, it]) => (it ? [[slot, it]] : []))) });
    };
    const isWhole = prng.chance(0.5);
    switch (this.fault) {
      case "loses":
        this.#mailbox.restart(() => entries.clear());
        return "loses the box";
      case "repeats":
        if (isWhole) entries.set(id, old);
        else withSlots((_, slot) => old.slots.get(slot));
        return isWhole ? "repeats an old box" : "repeats old slots";
      case "withholds":
        withSlots(() => undefined);
        return "withholds slots";
      case "alters":
        if (isWhole) entries.set(id, { ...entry, box: { ...entry.box, head: entry.box.head.map((byte) => byte ^ 1) } });
        else withSlots((bytes) => (prng.chance(0.5) ? bytes.subarray(1) : prng.pick([...entry.slots.values()])));
        return isWhole ? "alters the head" : "alters and swaps slots";
      case "is full":
      case undefined:
        return undefined;
    }
  }

  /** A message that meets a silent line ends its socket for good, as a timeout of TCP would. */
  #dial(transport: VirtualTransport, receive: Parameters<DialMailbox>[0]): ReturnType<DialMailbox> {
    const { line, self } = transport;
    let [isDead, arrivesAt] = [false, 0];
    this.#silentSince.set(transport, undefined);
    const carry = (arrive: () => void): void => {
      isDead ||= line.silence !== "none";
      arrivesAt = Math.max(arrivesAt, this.#clock.now() + line.latencyMs);
      if (!isDead) this.#clock.after(arrivesAt - this.#clock.now(), arrive);
      else if (this.#silentSince.has(transport))
        this.#silentSince.set(transport, this.#silentSince.get(transport) ?? this.#clock.now());
    };
    const socket = this.#mailbox.dialOf(self, carry)((news) => transport.handlers && receive(news));
    // The operating system closes the socket of a tab that has crashed.
    const close = transport.close.bind(transport);
    transport.close = () => (socket.close(), close());
    return socket;
  }

  #watchSockets(): void {
    const now = this.#clock.now();
    for (const [transport, since] of this.#silentSince) {
      if (since === undefined && transport.handlers === undefined) this.#silentSince.delete(transport);
      if (since === undefined || now - since < SILENT_MS) continue;
      this.#silentSince.delete(transport);
      this.#mailbox.disconnect((node) => node === transport.self, now - since);
    }
    this.#clock.after(1_000, () => this.#watchSockets());
  }
}
