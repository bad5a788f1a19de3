/**
 * The baseline: a minimal hand-written replicated put and get on WebRTC and IndexedDB, which shows the lowest possible
 * cost. It has no clocks, ring, hints, timeouts, trees, checksums or repair, and every tab stores every key. Its system
 * id is "floor".
 *
 * A put waits for its local commit and one remote acknowledgement (W=2). A get waits for the first two of three replies
 * (R=2).
 *
 * The sharded baseline is for larger rings. Each key has three owners, which any tab contacts directly, with the same
 * quorums. It reads from memory, and appends one entry per commit, like a journal.
 *
 * A message consists of its kind (1 byte) and request id (4 bytes). `put` and `get` add the key's length (1 byte) and
 * the key in ASCII. `put` and `found` add the value's length (2 bytes) and the value.
 *
 * A message must fit into one frame. Nothing else is bounded, so the load must stop when the baseline falls behind.
 */

export const FRAME_BYTES = 16_384;
const TRANSACTIONS_MAX = 2;
const HEAD_BYTES = 5;
const OWNERS = 3;
const QUORUM = 2;
const KIND = { put: 1, stored: 2, get: 3, found: 4, missing: 5 } as const;

export type BaselineMessage =
  | { readonly kind: "put"; readonly request: number; readonly key: string; readonly value: Uint8Array }
  | { readonly kind: "get"; readonly request: number; readonly key: string }
  | { readonly kind: "found"; readonly request: number; readonly value: Uint8Array }
  | { readonly kind: "stored" | "missing"; readonly request: number };

/** A tab's index among the tabs of a sharded baseline, and the number of tabs. */
export interface Shard {
  readonly tab: number;
  readonly of: number;
}

/** The owners are three consecutive tabs, starting at the tab selected by the key's hash. */
function ownersOf(key: string, tabs: number): number[] {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 16_777_619);
  return Array.from({ length: OWNERS }, (_, i) => ((hash >>> 8) + i) % tabs);
}

/** Writes messages into one reusable frame buffer. */
export class FrameWriter {
  readonly #bytes = new Uint8Array(FRAME_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  #length = 0;

  /** Returns false, and writes nothing, if the message no longer fits. */
  add(message: BaselineMessage): boolean {
    const keyBytes = "key" in message ? 1 + message.key.length : 0;
    const valueBytes = "value" in message ? 2 + message.value.length : 0;
    if (this.#length + HEAD_BYTES + keyBytes + valueBytes > FRAME_BYTES) return false;
    let at = this.#length;
    this.#bytes[at] = KIND[message.kind];
    this.#view.setUint32(at + 1, message.request);
    at += HEAD_BYTES;
    if ("key" in message) {
      this.#bytes[at++] = message.key.length;
      for (let i = 0; i < message.key.length; i++) this.#bytes[at++] = message.key.charCodeAt(i);
    }
    if ("value" in message) {
      this.#view.setUint16(at, message.value.length);
      this.#bytes.set(message.value, at + 2);
      at += valueBytes;
    }
    this.#length = at;
    return true;
  }

  /** Resets the buffer and returns a view of its contents, which may be empty and is valid until the next `add`. */
  take(): Uint8Array<ArrayBuffer> {
    const frame = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return frame;
  }
}

/** The messages of one frame. Values are copied, because IndexedDB would store the whole buffer behind a view. */
export function readFrame(frame: Uint8Array): BaselineMessage[] {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  const messages: BaselineMessage[] = [];
  let at = 0;
  const key = (): string => {
    const end = at + 1 + frame[at]!;
    const text = String.fromCharCode(...frame.subarray(at + 1, end));
    at = end;
    return text;
  };
  const value = (): Uint8Array => {
    const end = at + 2 + view.getUint16(at);
    const bytes = frame.slice(at + 2, end);
    at = end;
    return bytes;
  };
  while (at < frame.length) {
    const kind = frame[at];
    const request = view.getUint32(at + 1);
    at += HEAD_BYTES;
    if (kind === KIND.put) messages.push({ kind: "put", request, key: key(), value: value() });
    else if (kind === KIND.get) messages.push({ kind: "get", request, key: key() });
    else if (kind === KIND.found) messages.push({ kind: "found", request, value: value() });
    else if (kind === KIND.stored) messages.push({ kind: "stored", request });
    else if (kind === KIND.missing) messages.push({ kind: "missing", request });
    else throw new Error(`A baseline frame has a message of the unknown kind ${kind}.`);
  }
  return messages;
}

/** A single object store. Queued writes share a transaction, and so do the reads of one event loop turn. */
class BaselineStorage {
  readonly #database: IDBDatabase;
  #writes: { readonly key: string; readonly value: Uint8Array; readonly done: () => void }[] = [];
  #reads: { readonly key: string; readonly done: (value: Uint8Array | undefined) => void }[] = [];
  #transactions = 0;
  #writeTurn = false;
  /** The values in memory. Used only in journal mode. */
  readonly #values: Map<string, Uint8Array> | undefined;
  #rows = 0;

  constructor(database: IDBDatabase, isJournal: boolean) {
    this.#database = database;
    this.#values = isJournal ? new Map() : undefined;
  }

  static open(isJournal: boolean): Promise<BaselineStorage> {
    return new Promise((resolve, reject) => {
      const request = indexedDB.open("floor", 1);
      request.onupgradeneeded = () => request.result.createObjectStore("items");
      request.onsuccess = () => resolve(new BaselineStorage(request.result, isJournal));
      request.onerror = () => reject(request.error ?? new Error("The baseline's database cannot be opened."));
    });
  }

  write(key: string, value: Uint8Array, done: () => void): void {
    this.#values?.set(key, value);
    this.#writes.push({ key, value, done });
    if (this.#writeTurn) return;
    this.#writeTurn = true;
    queueMicrotask(() => {
      this.#writeTurn = false;
      this.#commit();
    });
  }

  read(key: string, done: (value: Uint8Array | undefined) => void): void {
    if (this.#values !== undefined) return done(this.#values.get(key));
    this.#reads.push({ key, done });
    if (this.#reads.length === 1) queueMicrotask(() => this.#readTogether());
  }

  #commit(): void {
    if (this.#transactions >= TRANSACTIONS_MAX || this.#writes.length === 0) return;
    const writes = this.#writes;
    this.#writes = [];
    this.#transactions++;
    const transaction = this.#database.transaction("items", "readwrite", { durability: "relaxed" });
    const items = transaction.objectStore("items");
    if (this.#values === undefined) for (const { key, value } of writes) items.put(value, key);
    else
      items.put(
        writes.map(({ key, value }) => [key, value]),
        ++this.#rows,
      );
    transaction.oncomplete = () => {
      this.#transactions--;
      for (const { done } of writes) done();
      this.#commit();
    };
    transaction.commit();
  }

  #readTogether(): void {
    const reads = this.#reads;
    this.#reads = [];
    const items = this.#database.transaction("items", "readonly").objectStore("items");
    for (const { key, done } of reads) {
      const request = items.get(key) as IDBRequest<Uint8Array | undefined>;
      request.onsuccess = () => done(request.result);
    }
  }
}

interface Peer {
  readonly connection: RTCPeerConnection;
  readonly channel: RTCDataChannel;
  readonly open: Promise<void>;
  readonly frame: FrameWriter;
}

interface PendingPut {
  waitsForOwn: boolean;
  /** Acknowledgements of peers that are still needed. */
  missing: number;
  readonly resolve: () => void;
}
interface PendingGet {
  replies: number;
  value: Uint8Array | undefined;
  readonly resolve: (value: Uint8Array | undefined) => void;
}

export class Baseline {
  readonly #storage: BaselineStorage;
  readonly #shard: Shard | undefined;
  /** Ordered by tab index. */
  readonly #peers: Peer[] = [];
  readonly #puts = new Map<number, PendingPut>();
  readonly #gets = new Map<number, PendingGet>();
  readonly #turn = new MessageChannel();
  #turnDue = false;
  #requests = 0;
  /** The total number of messages sent to all peers. */
  messagesSent = 0;
  /** Called twice for each put from another tab: when it arrives, and when it has been stored. */
  onPut: ((value: Uint8Array, isStored: boolean) => void) | undefined;

  private constructor(storage: BaselineStorage, shard: Shard | undefined) {
    this.#storage = storage;
    this.#shard = shard;
    this.#turn.port1.onmessage = () => {
      this.#turnDue = false;
      for (const peer of this.#peers) this.#flush(peer);
    };
  }

  static async open(shard?: Shard): Promise<Baseline> {
    return new Baseline(await BaselineStorage.open(shard !== undefined), shard);
  }

  // Signaling: systems.ts passes the session descriptions, including all ICE candidates, between the tabs.

  /** The first step, on the offering side. */
  async offer(): Promise<{ peer: number; sdp: string }> {
    const peer = this.#addPeer();
    const { connection } = this.#peers[peer]!;
    await connection.setLocalDescription(await connection.createOffer());
    return { peer, sdp: await gathered(connection) };
  }

  /** The second step, on the answering side. */
  async answer(sdp: string): Promise<{ peer: number; sdp: string }> {
    const peer = this.#addPeer();
    const { connection } = this.#peers[peer]!;
    await connection.setRemoteDescription({ type: "offer", sdp });
    await connection.setLocalDescription(await connection.createAnswer());
    return { peer, sdp: await gathered(connection) };
  }

  /** The third step, on the offering side. */
  accept(peer: number, sdp: string): Promise<void> {
    return this.#peers[peer]!.connection.setRemoteDescription({ type: "answer", sdp });
  }

  /** Resolves when the channels to all peers are open. */
  async linked(): Promise<void> {
    await Promise.all(this.#peers.map((peer) => peer.open));
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return new Promise((resolve) => {
      const request = ++this.#requests;
      const peers = this.#peersOf(key);
      const isOwner = peers.length < OWNERS;
      const put: PendingPut = { waitsForOwn: isOwner, missing: QUORUM - Number(isOwner), resolve };
      this.#puts.set(request, put);
      if (isOwner)
        this.#storage.write(key, value, () => {
          put.waitsForOwn = false;
          this.#evaluate(request, put);
        });
      for (const peer of peers) this.#send(peer, { kind: "put", request, key, value });
    });
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      const request = ++this.#requests;
      this.#gets.set(request, { replies: 0, value: undefined, resolve });
      const peers = this.#peersOf(key);
      if (peers.length < OWNERS) this.#storage.read(key, (value) => this.#replied(request, value));
      for (const peer of peers) this.#send(peer, { kind: "get", request, key });
    });
  }

  /** The other owners of the key. */
  #peersOf(key: string): readonly Peer[] {
    if (this.#shard === undefined) return this.#peers;
    const { tab, of } = this.#shard;
    return ownersOf(key, of).flatMap((owner) => (owner === tab ? [] : [this.#peers[owner < tab ? owner : owner - 1]!]));
  }

  #addPeer(): number {
    const connection = new RTCPeerConnection();
    const channel = connection.createDataChannel("floor", { negotiated: true, id: 0 });
    channel.binaryType = "arraybuffer";
    const open = new Promise<void>((resolve) => channel.addEventListener("open", () => resolve(), { once: true }));
    const peer: Peer = { connection, channel, open, frame: new FrameWriter() };
    channel.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
      for (const message of readFrame(new Uint8Array(data))) this.#received(peer, message);
    };
    return this.#peers.push(peer) - 1;
  }

  #received(from: Peer, message: BaselineMessage): void {
    const { request } = message;
    switch (message.kind) {
      case "put":
        this.onPut?.(message.value, false);
        this.#storage.write(message.key, message.value, () => {
          this.onPut?.(message.value, true);
          this.#send(from, { kind: "stored", request });
        });
        break;
      case "get":
        this.#storage.read(message.key, (value) =>
          this.#send(from, value === undefined ? { kind: "missing", request } : { kind: "found", request, value }),
        );
        break;
      case "stored": {
        const put = this.#puts.get(request);
        if (put === undefined) return;
        put.missing--;
        this.#evaluate(request, put);
        break;
      }
      case "found":
        this.#replied(request, message.value);
        break;
      case "missing":
        this.#replied(request, undefined);
        break;
    }
  }

  #evaluate(request: number, put: PendingPut): void {
    if (put.waitsForOwn || put.missing > 0) return;
    this.#puts.delete(request);
    put.resolve();
  }

  #replied(request: number, value: Uint8Array | undefined): void {
    const get = this.#gets.get(request);
    if (get === undefined) return;
    get.replies++;
    get.value ??= value;
    if (get.replies < QUORUM) return;
    this.#gets.delete(request);
    get.resolve(get.value);
  }

  #send(to: Peer, message: BaselineMessage): void {
    this.messagesSent++;
    if (!to.frame.add(message)) {
      this.#flush(to);
      if (!to.frame.add(message)) throw new Error("A baseline message must fit into one frame.");
    }
    if (this.#turnDue) return;
    this.#turnDue = true;
    this.#turn.port2.postMessage(null);
  }

  #flush(peer: Peer): void {
    const frame = peer.frame.take();
    if (frame.length > 0) peer.channel.send(frame);
  }
}

/** Returns the local description when it has all candidates. */
export async function gathered(connection: RTCPeerConnection): Promise<string> {
  if (connection.iceGatheringState !== "complete")
    await new Promise<void>((resolve) => {
      connection.addEventListener("icegatheringstatechange", () => {
        if (connection.iceGatheringState === "complete") resolve();
      });
    });
  return connection.localDescription?.sdp ?? "";
}
