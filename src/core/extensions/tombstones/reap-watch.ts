/**
 * The participant side of tombstone reaping (`reaping.ts` has the proof). On request, this node watches some keys and
 * later reports which of them were not touched. States of a watch, in order:
 *
 *   reading   the records are being read from disk; from now on, any incoming record is noticed
 *   watching  the first reply lists the quiet keys: those with exactly this record or none, no hint, and no work in
 *             flight
 *   renewing  all members are watching, so this node renews the epochs of its links
 *   proved    all peers use the new epochs, so nothing sent earlier is accepted. The second reply lists the untouched
 *             keys
 *
 * Watches are kept only in memory, so a node that has restarted does not recognize a watch and confirms nothing. A
 * watch ends when the link to its requester goes down. Limits: WATCHES_MAX watches; those older than WATCH_MS are
 * evicted.
 */

import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { type Epoch, type Key, type Millis, type NodeId, type RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import { membersDigest } from "../../dynamo/membership/membership.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type {
  ReapDrop,
  ReapProofReply,
  ReapProofRequest,
  ReapWatchReply,
  ReapWatchRequest,
  ReapedRecord,
} from "../../dynamo/protocol/message.ts";
import type { Completion, Environment } from "../../dynamo/protocol/environment.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";

const WATCHES_MAX = 64;
const WATCH_MS = 30_000;

export interface WatchActions {
  /** True if no work in flight on this node holds a record of the key, and no hint for it is stored. */
  isIdle(key: Key): boolean;
  /** Replies to a peer that sent its request in epoch `asked`, unless the peer has restarted since. */
  answer(to: NodeId, message: ReapWatchReply | ReapProofReply, asked: Epoch): void;
}

interface Watch {
  readonly name: string;
  readonly asker: NodeId;
  /** The requester's epoch. */
  readonly epoch: Epoch;
  readonly request: RequestId;
  readonly since: Millis;
  readonly records: readonly ReapedRecord[];
  /** Keys that have not been read yet. */
  readonly unread: Set<Key>;
  /** Keys whose record differs from the one in the request, or that were touched since. */
  readonly touched: Set<Key>;
  renewing: boolean;
  proved: readonly number[] | undefined;
}

export class ReapWatch {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "readRecord" | "reap">;
  readonly #detector: Pick<FailureDetector, "renewEpochs">;
  readonly #node: WatchActions;
  /** Oldest first. */
  readonly #watches = new Map<string, Watch>();

  constructor(
    env: Environment,
    replica: Pick<Replica, "readRecord" | "reap">,
    detector: Pick<FailureDetector, "renewEpochs">,
    actions: WatchActions,
  ) {
    this.#env = env;
    this.#replica = replica;
    this.#detector = detector;
    this.#node = actions;
  }

  get size(): number {
    return this.#watches.size;
  }

  get memory(): unknown {
    return this.#watches;
  }

  /** Called when a record of the key arrives or is created here, or when a get starts collecting it from replicas. */
  touched(key: Key): void {
    for (const watch of this.#watches.values())
      if (watch.records.some((record) => record.key === key)) watch.touched.add(key);
  }

  onWatchRequest(from: NodeId, { request, members, records }: ReapWatchRequest): void {
    for (const watch of this.#watches.values())
      if (watch.asker === from && watch.request === request) {
        this.#replyIfRead(watch);
        return;
      }
    const { ring, config, now, isRouting } = this.#env;
    // The requester must know every member that this node knows, because this node may have sent a record of the key to
    // any of them.
    const isAllOfThem = ring !== undefined && membersDigest(ring.view) === members;
    if (config.reapAfterMs === Number.POSITIVE_INFINITY || !isAllOfThem || isRouting || !this.#hasRoom()) {
      const isNotReaping = config.reapAfterMs === Number.POSITIVE_INFINITY || undefined;
      const reply = { kind: "reap-watch-reply", request, watch: "", isNotReaping, quiet: [] } as const;
      this.#node.answer(from, reply, this.#env.epochOf(from));
      return;
    }
    const keys = records.map((record) => record.key);
    const name = this.#env.random.hex(8);
    const watch: Watch = {
      name,
      asker: from,
      epoch: this.#env.epochOf(from),
      request,
      since: now,
      records,
      unread: new Set(keys),
      touched: new Set(),
      renewing: false,
      proved: undefined,
    };
    this.#watches.set(name, watch);
    for (const key of new Set(keys)) this.#replica.readRecord(key, { kind: "reap-watch", watch: name, key });
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    if (origin.kind !== "reap-watch" || completion.kind !== "read") return;
    const watch = this.#watches.get(origin.watch);
    const record = watch?.records.find(({ key }) => key === origin.key);
    if (watch === undefined || record === undefined || !watch.unread.delete(record.key)) return;
    if (!matchesRequest(record, completion.outcome, completion.set)) watch.touched.add(record.key);
    this.#replyIfRead(watch);
  }

  onProofRequest(from: NodeId, { request, watch: name }: ReapProofRequest): void {
    const watch = this.#watches.get(name);
    if (watch?.asker !== from || this.#env.isRouting === true) {
      this.#node.answer(from, { kind: "reap-proof-reply", request, quiet: [] }, this.#env.epochOf(from));
      return;
    }
    const { proved, epoch } = watch;
    if (proved !== undefined) this.#node.answer(from, { kind: "reap-proof-reply", request, quiet: proved }, epoch);
    else if (!watch.renewing) {
      watch.renewing = true;
      this.#detector.renewEpochs(watch.records.map(({ key }) => key));
    }
  }

  /** Called when all peers use epochs at least as new as those of the last `renewEpochs` call. */
  onRenewed(): void {
    for (const watch of this.#watches.values()) {
      if (!watch.renewing || watch.proved !== undefined) continue;
      const { asker, epoch, request } = watch;
      watch.proved = untouched(watch);
      this.#node.answer(asker, { kind: "reap-proof-reply", request, quiet: watch.proved }, epoch);
    }
  }

  /** Drops the peer's watches, because it may have restarted by the time it reconnects. */
  onPeerDown(peer: NodeId): void {
    for (const [name, { asker }] of this.#watches) if (asker === peer) this.#watches.delete(name);
  }

  onDrop({ watch, records }: ReapDrop): void {
    this.#watches.delete(watch);
    for (const { key, digest } of records) this.#replica.reap(key, digest);
  }

  /** Replies once all keys are read. Work in flight is checked only now; anything that arrived earlier was noticed. */
  #replyIfRead(watch: Watch): void {
    if (watch.unread.size > 0) return;
    for (const { key } of watch.records) if (!this.#node.isIdle(key)) watch.touched.add(key);
    const { asker, epoch, request, name } = watch;
    this.#node.answer(asker, { kind: "reap-watch-reply", request, watch: name, quiet: untouched(watch) }, epoch);
  }

  #hasRoom(): boolean {
    for (const [name, { since }] of this.#watches) {
      if (this.#env.now - since < WATCH_MS) break;
      this.#watches.delete(name);
    }
    return this.#watches.size < WATCHES_MAX;
  }
}

function matchesRequest({ key, digest }: ReapedRecord, outcome: string, set: DvvSet): boolean {
  return outcome === "missing" || (outcome === "found" && recordDigest(key, set) === digest);
}

function untouched({ records, touched }: Watch): number[] {
  return records.flatMap(({ key }, i) => (touched.has(key) ? [] : [i]));
}
