/**
 * The server's side of the mailbox: versioned boxes of bytes that it cannot read, and the limits on them. It has no
 * sockets and no disk of its own, so the real server, the test cluster and the simulator all run this code.
 *
 * A member's **mark** says whether it has left all its data here. It is revoked when the member opens the box, so it
 * does not vouch for a member that is cut off in the middle of its work, or by a crash of the server.
 */

import { MalformedMessageError, StorageError } from "../../base/errors.ts";
import { SetMap } from "../../base/set-map.ts";
import { HEARD_MAX } from "../../core/dynamo/membership/cluster-state.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  BATCH_BYTES,
  type BoxNews,
  type Limit,
  type Mark,
  type Request,
  type Slot,
  newsCodec,
  requestCodec,
} from "./mailbox-messages.ts";
import type { MailboxLimits } from "./mailbox-limits.ts";
import { boxIdOf } from "./sealed-box.ts";

/** A smaller box counts as this much, so that the limits on bytes also bound the number of boxes. */
const BOX_BYTES_MIN = 16_384;
const NOTHING = new Uint8Array();

export interface Box {
  readonly version: number;
  readonly head: Uint8Array;
  readonly marks: readonly Mark[];
  /** The size of the head and the slots. */
  readonly bytes: number;
  readonly address: string;
  readonly usedAt: Millis;
}

/** Each change is atomic, and durable when it returns. Any call may throw a `StorageError`. */
export interface BoxStore {
  list(): [id: string, Pick<Box, "bytes" | "address" | "usedAt">][];
  box(id: string): Box | undefined;
  slot(id: string, slot: number): Uint8Array | undefined;
  /** A slot without bytes is removed. With `isWhole`, so are all slots that are not given. */
  save(id: string, box: Box, slots?: readonly Slot[], isWhole?: boolean): void;
  remove(id: string): void;
}

export interface MailboxesOptions {
  readonly limits: MailboxLimits;
  /** Dates the use of boxes, so it must not follow a wrong jump of the system's clock. */
  readonly wall: () => Millis;
  /** Has one text for each limit, which the host should not print too often. */
  readonly notice: (text: string) => void;
  /** The id of the only box that may be opened. */
  readonly onlyBox?: string | undefined;
}

export interface MailboxSession {
  /** Throws a `TabringError` if the message is invalid or the disk cannot be read. End the connection then. */
  receive(message: Uint8Array): void;
  /** Takes the member's last sign of life, and false if a message of it was dropped. */
  end(heardAt: Millis, isInOrder?: boolean): void;
}

interface Member {
  readonly id: string;
  readonly node: NodeId;
  readonly send: (message: Uint8Array) => void;
  isDeposited: boolean;
}

const chargeOf = (box: Pick<Box, "bytes"> | undefined): number => (box ? Math.max(BOX_BYTES_MIN, box.bytes) : 0);

/** A refusal of a connection that has not opened a box. */
export const refusalOf = (limit: Limit): Uint8Array => newsOf(limit, undefined);

function newsOf(outcome: BoxNews["outcome"], box: Box | undefined, slots: readonly Slot[] = []): Uint8Array {
  const { version = 0, head = NOTHING, marks = [] } = box ?? {};
  return newsCodec.encode({ outcome, version, head, marks, slots });
}

export class Mailboxes {
  /** What all boxes are charged. */
  #bytes = 0;
  readonly #store: BoxStore;
  readonly #options: MailboxesOptions;
  readonly #bytesOfAddress = new Map<string, number>();
  /** By box. The host limits the number of connections. */
  readonly #members = new SetMap<string, Member>();

  constructor(store: BoxStore, options: MailboxesOptions) {
    this.#store = store;
    this.#options = options;
    for (const [, box] of store.list()) this.#charge(box.address, chargeOf(box));
  }

  /** The times of a session are by the clock of the signaling server's visits. */
  connect(address: string, at: Millis, send: Member["send"]): MailboxSession {
    let member: Member | undefined;
    return {
      receive: (message) => {
        const request = requestCodec.decode(message);
        if (member === undefined && request.kind === "open") member = this.#open(request, Math.floor(at), send);
        else if (member !== undefined && request.kind !== "open") this.#onRequest(member, address, request);
        else throw new MalformedMessageError("A connection to the mailbox must open one box, and must do so first.");
      },
      end: (heardAt, isInOrder = true) => {
        if (member !== undefined) this.#onEnd(member, Math.floor(heardAt), member.isDeposited && isInOrder);
      },
    };
  }

  /** Deletes the boxes that have been unused for too long. */
  expire(): void {
    const { wall, limits, notice } = this.#options;
    this.#succeeds(() => {
      const unused = this.#store
        .list()
        .filter(([id, box]) => wall() - box.usedAt > limits.unusedMs && !this.#isOpen(id));
      for (const [id, box] of unused) {
        this.#store.remove(id);
        this.#charge(box.address, -chargeOf(box));
      }
      if (unused.length > 0)
        notice(
          "The mailbox has deleted the hints of clusters that were unused for `unusedMs`. Their tabs have the data.",
        );
    });
  }

  #isOpen(id: string): boolean {
    return this.#members.get(id).size > 0;
  }

  #open({ token, node }: Request & { kind: "open" }, at: Millis, send: Member["send"]): Member | undefined {
    const id = boxIdOf(token);
    if (id !== (this.#options.onlyBox ?? id)) return void send(refusalOf("refused"));
    // An earlier connection of this node may have died unnoticed, and must not vouch for it when it is found dead.
    for (const other of this.#members.get(id)) if (other.node === node) other.isDeposited = false;
    const member = { id, node, send, isDeposited: false };
    const box = this.#setMark(id, { node, at, isDeposited: false });
    this.#members.add(id, member);
    send(newsOf("ok", box));
    return member;
  }

  #onEnd(member: Member, at: Millis, isDeposited: boolean): void {
    const { id, node } = member;
    this.#members.delete(id, member);
    const isReplaced = [...this.#members.get(id)].some((other) => other.node === node);
    if (!isReplaced) this.#succeeds(() => this.#tellOthers(member, this.#setMark(id, { node, at, isDeposited })));
  }

  /** Also counts as a use of the box. A full disk must not keep members from reading. */
  #setMark(id: string, mark: Mark): Box | undefined {
    const before = this.#store.box(id);
    if (before === undefined) return undefined;
    const marks = [...before.marks.filter(({ node }) => node !== mark.node), mark].slice(-HEARD_MAX);
    const box = { ...before, marks, usedAt: this.#options.wall() };
    this.#succeeds(() => this.#store.save(id, box));
    return box;
  }

  #onRequest(member: Member, address: string, request: Exclude<Request, { kind: "open" }>): void {
    const box = this.#store.box(member.id);
    const isCurrent = "version" in request && request.version === (box?.version ?? 0);
    // A member that has missed a version is about to get it, and then repeats its state.
    if (request.kind === "state") member.isDeposited = request.isDeposited && isCurrent;
    else if (request.kind === "read") member.send(newsOf("ok", box, this.#read(member.id, request.slots)));
    else if (!isCurrent) member.send(newsOf("raced", box));
    else this.#write(member, box, box?.address ?? address, request);
  }

  #read(id: string, wanted: readonly number[]): Slot[] {
    const slots: Slot[] = [];
    for (let size = 0; slots.length < wanted.length && size < BATCH_BYTES; size += slots.at(-1)!.bytes.length) {
      const slot = wanted[slots.length]!;
      slots.push({ slot, bytes: this.#store.slot(id, slot) ?? NOTHING });
    }
    return slots;
  }

  #write(member: Member, before: Box | undefined, address: string, write: Request & { kind: "write" }): void {
    const { id } = member;
    const { head, slots, drops } = write;
    if (new Set(slots.map(({ slot }) => slot)).size < slots.length)
      throw new MalformedMessageError("A write to the mailbox names a slot twice.");
    const kept = drops === "everything" ? undefined : before;
    const oldSize = (slot: number) => (kept && this.#store.slot(id, slot)?.length) ?? 0;
    const growth = slots.reduce((sum, { slot, bytes }) => sum + bytes.length - oldSize(slot), 0);
    const marks = before?.marks ?? [];
    const box: Box = {
      version: write.version + 1,
      head,
      marks: drops === "nothing" ? marks : marks.map((mark) => ({ ...mark, isDeposited: false })),
      bytes: (kept ? kept.bytes - kept.head.length : 0) + head.length + growth,
      address,
      usedAt: this.#options.wall(),
    };
    const added = chargeOf(box) - chargeOf(before);
    const limit = added > 0 ? this.#limitFor(box, added) : undefined;
    if (limit !== undefined || !this.#succeeds(() => this.#store.save(id, box, slots, kept === undefined)))
      return member.send(newsOf(limit ?? "disk", before));
    this.#charge(address, added);
    if (drops !== "nothing") for (const each of this.#members.get(id)) each.isDeposited = false;
    member.send(newsOf("ok", box));
    this.#tellOthers(member, box);
  }

  #limitFor({ bytes, address }: Box, added: number): Limit | undefined {
    const { limits, notice } = this.#options;
    const sizes = [
      ["cluster", "clusterBytesMax", "one cluster", bytes],
      ["address", "addressBytesMax", "one address", (this.#bytesOfAddress.get(address) ?? 0) + added],
      ["server", "bytesMax", "all clusters", this.#bytes + added],
    ] as const;
    const [limit, option, whom] = sizes.find(([, name, , size]) => size > limits[name]) ?? [];
    if (option !== undefined)
      notice(`The mailbox is full for ${whom} (\`${option}\`: ${limits[option]}). The tabs go on without it.`);
    return limit;
  }

  #tellOthers(member: Member, box: Box | undefined): void {
    const news = newsOf("changed", box);
    for (const other of [...this.#members.get(member.id)]) if (other !== member) other.send(news);
  }

  #charge(address: string, bytes: number): void {
    const sum = (this.#bytesOfAddress.get(address) ?? 0) + bytes;
    if (sum > 0) this.#bytesOfAddress.set(address, sum);
    else this.#bytesOfAddress.delete(address);
    this.#bytes += bytes;
  }

  #succeeds(change: () => void): boolean {
    try {
      change();
      return true;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.#options.notice(error.message);
      return false;
    }
  }
}
