/**
 * Runs the gets and puts of guests through the member's ordinary request path. Stages of a request:
 *
 *   queued     guests have only a few requests in flight, so that they cannot crowd out the members' own. A person
 *              in debt (`guest-rates.ts`) waits here, or is refused if that would take half of the request's time
 *   reading    puts only: the key is read from the first replica that replies, to verify the context (`claims.ts`)
 *   rereading  that replica may lack a version that the guest has read, so all reachable replicas are read
 *   consulting the put's check has asked for another key, which is being read
 *   serving    the request itself is in flight
 *
 * A put that has a check (`value-checks.ts`) starts with rereading, and waits for all earlier puts of its key, so that
 * the check sees their results. After its reads, a put under a quota may wait until its person's usage has been
 * measured (`quotas.ts`). The guest's rights are checked again at every stage, and before a value is sent.
 *
 * Limits: RUNNING_MAX requests in flight, QUEUED_MAX and QUEUED_BYTES_MAX waiting; an eighth of each for one person.
 * The queue has a further place for each possible guest. Up to CONSULTING_MAX puts consult besides those in flight.
 */

import { utf8Length } from "../../../base/bytes.ts";
import { InFlightMap } from "../../../base/in-flight-map.ts";
import { lackingHolders } from "../follow/follow-sources.ts";
import { bucketOf } from "../../dynamo/membership/buckets.ts";
import { soleServerQuorum } from "../../dynamo/membership/sole-server.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Epoch, Key, Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type {
  ClientResult,
  ClientWrite,
  CoordinateGet,
  CoordinatePut,
  CoordinateReply,
  Denial,
} from "../../dynamo/protocol/message.ts";
import {
  type Clock,
  type Dot,
  type Sibling,
  clocksEqual,
  counterOf,
  covers,
  joinClocks,
} from "../../dynamo/replica/dvvset.ts";
import { LentActors } from "../../dynamo/replica/lent-actors.ts";
import { isRival } from "../../dynamo/replica/mint.ts";
import { dotOfWrite } from "../../dynamo/replica/operation-dots.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import { CLOCKS_DIFFER_MS } from "../../dynamo/replica/write-clock.ts";
import { underPolicy } from "../../dynamo/requests/request-quorum.ts";
import { SeenAttempts } from "../../dynamo/requests/sole-attempts.ts";
import { denialOf, overfillsClock, verifiedContext } from "./claims.ts";
import type { Budget } from "./guest-rates.ts";
import type { Guest, GuestSessions } from "./guest-sessions.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import { growthOf } from "./put-growth.ts";
import type { Quotas, Reservation } from "./quotas.ts";
import { type ValueChecks, bucketIn, checkPut, hasCheck, requiresCheck } from "./value-checks.ts";

const RUNNING_MAX = 64;
const CONSULTING_MAX = 512;
const QUEUED_MAX = 4_096;
const QUEUED_BYTES_MAX = 64 * 1_048_576;
const PERSON_SHARE = 1 / 8;
const CLOCK_ENTRY_BYTES = 100;
/** What a record takes on disk besides its key and values, and for each entry of its clock. */
const STORED_BYTES = { record: 192, entry: 25 };
/** The timeout of each verifying read. The guest's own timeout must not shorten it, or a guest could skip the read. */
const READ_MS: Millis = 1_000;

const OVERLOADED: ClientResult = { outcome: "failed", failure: { code: "overloaded" }, report: undefined };
/** The guest asks another member, or again in a moment. */
const NOT_READY: ClientResult = { outcome: "failed", failure: { code: "not-ready" }, report: undefined };

type Asked = CoordinateGet | CoordinatePut;

interface Request {
  readonly from: NodeId;
  readonly person: Person;
  readonly epoch: Epoch;
  readonly asked: Asked;
  deadline: Millis;
  readonly budget: Budget;
  /** The latest time at which it may start after waiting for its budget. */
  readonly startBy: Millis;
  stage: "queued" | "reading" | "rereading" | "consulting" | "serving";
  /** The key's clock, as far as the reads have shown it. */
  found: Clock;
  /** The siblings that the last read has shown. */
  siblings: readonly Sibling[];
  /** The latest plausible timestamp among the versions that were read. */
  newestAt: Millis;
  readonly arrivedAt: Millis;
  /** Whether the last read failed. */
  isUnread?: boolean;
  /** Whether the put is served only to confirm its earlier attempt. */
  isRetry?: boolean | undefined;
  reservation?: Reservation;
  /** The other keys that were read for the put's check. */
  consulted?: Map<Key, readonly Sibling[]>;
}

export interface GuestRequestActions {
  wall(): Millis;
  readonly quotas: Pick<Quotas, "admit">;
  readonly checks: ValueChecks | undefined;
  /** Starts a request as if the guest had sent it. Its reply must be passed to `onReply`. */
  coordinate(from: NodeId, asked: Asked): void;
  answer(to: NodeId, reply: CoordinateReply, asked: Epoch): void;
  denied(node: NodeId, asked: Asked): void;
}

export class GuestRequests {
  readonly #env: Environment;
  readonly #sessions: Pick<GuestSessions, "admitted">;
  readonly #node: GuestRequestActions;
  /** Persons take turns, in the order of this map. */
  readonly #queues = new Map<Person, Request[]>();
  readonly #running = new InFlightMap<RequestId, Request>();
  readonly #replies: CoordinateReply[] = [];
  /** The puts among `#running` that wait for a measurement, as they are to be served. */
  readonly #measuring = new Map<RequestId, CoordinatePut>();
  /** The puts among `#running` whose check waits for another key. */
  readonly #consulting = new Map<Request, { readonly put: CoordinatePut; readonly key: Key }>();
  #isMeasured = false;
  readonly #seen = new SeenAttempts();
  readonly #lent: LentActors;
  #queued = 0;
  #queuedBytes = 0;

  constructor(env: Environment, sessions: Pick<GuestSessions, "admitted">, actions: GuestRequestActions) {
    this.#env = env;
    this.#lent = new LentActors(env);
    this.#sessions = sessions;
    this.#node = actions;
  }

  get memory(): unknown {
    return [this.#queues, this.#running, this.#seen.memory, this.#lent.memory];
  }

  /** Whether a put of this key has been accepted and not answered yet. */
  concerns(key: Key): boolean {
    return [...this.#running.values(), ...[...this.#queues.values()].flat()].some((each) => isPutOf(each, key));
  }

  onRequest({ node: from, pass: { person } }: Guest, asked: Asked, budget: Budget): void {
    if (this.#seen.isDuplicate(from, asked)) return;
    const { now, config } = this.#env;
    const deadline = now + Math.min(asked.ttlMs, config.requestTimeoutMs);
    const epoch = this.#env.epochOf(from);
    const terms = { from, person, epoch, asked, deadline, budget, startBy: (now + deadline) / 2 };
    const request: Request = {
      ...terms,
      stage: "queued",
      found: [],
      siblings: [],
      newestAt: 0,
      arrivedAt: now,
    };
    if (!this.#isAllowed(request)) return;
    const queue = this.#queues.get(person) ?? [];
    const ownBytes = queue.reduce((sum, each) => sum + bytesOf(each), 0);
    const isFull = (count: number, bytes: number, share: number) =>
      count >= share * QUEUED_MAX || bytes >= share * QUEUED_BYTES_MAX;
    const beyondCrowd = this.#queued - config.lightPeersMax;
    if (isFull(queue.length, ownBytes, PERSON_SHARE) || isFull(beyondCrowd, this.#queuedBytes, 1))
      return this.#answer(request, OVERLOADED);
    queue.push(request);
    this.#queues.set(person, queue);
    this.#queued++;
    this.#queuedBytes += bytesOf(request);
    this.#startQueued();
  }

  /** A request of the guest waits for a slow link between members. The guest is told, and waits for all of its own. */
  onProgress(from: NodeId): void {
    const deadline = this.#env.now + this.#env.config.requestTimeoutMs;
    for (const request of [...this.#running.values(), ...[...this.#queues.values()].flat()])
      if (request.from === from && this.#env.now < request.deadline) request.deadline = deadline;
  }

  onTick(): void {
    this.onMeasured();
    this.#startQueued();
  }

  /** A measurement may end in the middle of a decision, so the waiting puts continue in `settle`. */
  onMeasured(): void {
    this.#isMeasured = this.#measuring.size > 0;
  }

  /** Replies arrive in the middle of a coordinator's work, so the next stage waits for `settle`. */
  onReply(reply: CoordinateReply): void {
    this.#replies.push(reply);
  }

  /** Handles one reply. Returns false if there was none. */
  settle(): boolean {
    const reply = this.#replies.shift();
    if (reply === undefined) return this.#resumeMeasured();
    const request = this.#running.get(reply.request)!;
    this.#running.delete(reply.request);
    if (reply.result.outcome === "got") request.budget.charge({ read: recordBytes(reply.result.set), written: 0 });
    if (request.stage === "serving") this.#onServed(request, reply.result);
    else if (request.stage === "consulting") this.#onConsulted(request, reply.result);
    else this.#onRead(request, reply.result);
    this.#startQueued();
    return true;
  }

  #resumeMeasured(): boolean {
    if (!this.#isMeasured) return false;
    this.#isMeasured = false;
    for (const [id, put] of [...this.#measuring]) {
      const request = this.#running.get(id)!;
      this.#measuring.delete(id);
      this.#running.delete(id);
      if (this.#mayContinue(request)) this.#admit(request, put);
    }
    this.#startQueued();
    return true;
  }

  #startQueued(): void {
    // A person that is served moves to the end of the map, where this loop reaches it again.
    for (const [person, queue] of this.#queues) {
      // A slow key that many checks read must not take the places of other persons.
      if (this.#running.size - this.#consulting.size >= RUNNING_MAX) return;
      const own = [...this.#running.values()].filter((each) => each.person === person);
      if (own.length >= PERSON_SHARE * RUNNING_MAX) continue;
      const { budget } = queue.at(-1)!;
      const readyAt = { "coordinate-get": budget.readyAt(false), "coordinate-put": budget.readyAt(true) };
      const isInDebt = ({ asked }: Request): boolean => readyAt[asked.kind] > this.#env.now;
      const at = queue.findIndex((request) => {
        const { asked, startBy } = request;
        if (isInDebt(request)) return readyAt[asked.kind] > startBy;
        // A put's context may cover the put before it, which can be verified only after that one is stored.
        const earlier = this.#isChecked(asked) ? [...this.#running.values()] : own;
        return asked.kind === "coordinate-get" || !earlier.some((each) => this.#mustPrecede(each.asked, asked));
      });
      if (at < 0) continue;
      const request = queue.splice(at, 1)[0]!;
      this.#queues.delete(person);
      if (queue.length > 0) this.#queues.set(person, queue);
      this.#queued--;
      this.#queuedBytes -= bytesOf(request);
      if (!this.#isAllowed(request)) continue;
      // With half of its time gone, the request might time out with an unknown outcome. A refusal is safe to retry.
      const isLate = request.deadline - this.#env.now < request.startBy - request.arrivedAt;
      if (isLate || isInDebt(request)) this.#answer(request, OVERLOADED);
      else if (request.asked.kind === "coordinate-get") this.#serve(request, request.asked);
      else if (!this.#isChecked(request.asked)) this.#read(request, "reading", 1);
      else this.#read(request, "rereading", Math.max(1, this.#promptReplicasOf(request.asked.key)));
    }
  }

  /**
   * Of two updates that reject each other, only one is stored, so the second need not wait. It may have the turn for
   * which the first is waiting (`update-queue.ts`).
   */
  #mustPrecede(first: Asked, second: CoordinatePut): boolean {
    if (first.kind !== "coordinate-put" || first.key !== second.key) return false;
    const rejects = ({ write }: CoordinatePut, other: CoordinatePut) =>
      other.write.siblingsMax === 1 &&
      isRival({ ...write, dots: [dotOfWrite(write)] }, underPolicy(this.#env.ring!.view, other.key, other.write));
    return second.write.losses === undefined || !rejects(first, second) || !rejects(second, first);
  }

  #onRead(request: Request, result: ClientResult): void {
    if (!this.#mayContinue(request)) return;
    // Without a quorum the put goes ahead with what is known, because the store must stay writable.
    if (result.outcome === "failed" && result.failure.code !== "quorum") return this.#answer(request, result);
    request.isUnread = result.outcome === "failed";
    if (result.outcome === "got")
      [request.found, request.siblings] = [joinClocks(request.found, result.set.clock), result.set.siblings];
    const wall = Math.floor(this.#node.wall());
    for (const { at } of result.outcome === "got" ? result.set.siblings : [])
      if (at < wall + CLOCKS_DIFFER_MS) request.newestAt = Math.max(request.newestAt, at);
    const asked = request.asked as CoordinatePut;
    const { write } = asked;
    const context = verifiedContext(write, request.found);
    // The newest timestamp wins under last-write-wins, so a write from the future would beat later writes of others.
    // It must still beat the versions that the guest has read, even if their writer's clock is ahead of this one.
    // A write must outrank the hidden siblings that it spares whatever their date, or readers would never show it.
    const kept = request.siblings.filter(({ dots }) => !dots.every((dot) => covers(context, dot)));
    const isInPlaceOfOne = write.policy !== "last-write-wins" && kept.length < request.siblings.length;
    const spared = kept.flatMap((each) =>
      isInPlaceOfOne || write.spared?.includes(each.operation) ? each.at + 1 : [],
    );
    const at = Math.min(write.at, Math.max(wall, request.newestAt + 1, ...spared));
    const mayLose = write.policy === "last-write-wins" && at < write.at;
    if (request.stage === "reading" && (mayLose || !clocksEqual(context, write.context))) {
      const replicas = this.#promptReplicasOf(asked.key);
      if (replicas > 1) return this.#read(request, "rereading", replicas);
    }
    if (overfillsClock(write, request.found))
      return this.#deny(request, "clock-entries", this.#loanFor(request, write));
    const put = { ...asked, write: { ...write, context, at } };
    if (this.#isChecked(put)) this.#check(request, put, wall);
    else this.#admit(request, put);
  }

  #isChecked(asked: Asked): boolean {
    return storesValue(asked) && hasCheck(this.#node.checks, bucketIn(asked.key));
  }

  #check(request: Request, put: CoordinatePut, wall: Millis): void {
    // A key that could not be read would look new, and anybody could take it over.
    if (request.isUnread) return this.#answer(request, NOT_READY);
    const write = underPolicy(this.#env.ring!.view, put.key, put.write);
    const before = { clock: request.found, siblings: request.siblings };
    const writer = this.#sessions.admitted(request.from)!.rights.terms;
    let wanted: Key | undefined;
    const versionsOf = (key: Key) => request.consulted?.get(key) ?? void (wanted ??= key);
    const verdict = checkPut(this.#node.checks!, put.key, write, before, { writer, wall, versionsOf });
    if (wanted !== undefined) return this.#consult(request, put, wanted);
    if ("issues" in verdict) return this.#refuse(request, "invalid", verdict.issues);
    request.isRetry = verdict.isRetry;
    this.#admit(request, { ...put, write: verdict.write });
  }

  #consult(request: Request, put: CoordinatePut, key: Key): void {
    if (this.#consulting.size >= CONSULTING_MAX) return this.#answer(request, OVERLOADED);
    const { view } = this.#env.ring!;
    const { n, w } = view.parameters;
    // A bucket with a lower quorum may have the write on any one replica.
    const least = (bucketOf(view.buckets, key)?.properties.w ?? w) < w ? this.#promptReplicasOf(key) : 1;
    const r = Math.max(least, soleServerQuorum(view) ?? n - w + 1);
    const ttlMs = request.deadline - this.#env.now;
    request.stage = "consulting";
    this.#consulting.set(request, { put, key });
    this.#run(request, { kind: "coordinate-get", request: 0, ring: put.ring, ttlMs, key, r, pr: 0, hops: 0 });
  }

  #onConsulted(request: Request, result: ClientResult): void {
    const { put, key } = this.#consulting.get(request)!;
    this.#consulting.delete(request);
    if (!this.#isAllowed(request)) return;
    const answered = result.outcome === "got" ? result.report.answered : [];
    const lacking = lackingHolders(this.#env.ring!, { prefix: key, isOneKey: true }, (node) => answered.includes(node));
    // A refusal is final, so it must not rest on a read that may have missed an acknowledged write.
    if (result.outcome !== "got" || lacking !== undefined) return this.#answer(request, NOT_READY);
    (request.consulted ??= new Map()).set(key, result.set.siblings);
    if (this.#mayContinue(request)) this.#check(request, put, Math.floor(this.#node.wall()));
  }

  /** A dot with which the write would be admitted. Undefined if there is none. */
  #loanFor({ asked, found }: Request, write: ClientWrite): Dot | undefined {
    const dot = this.#lent.lendToGuest(asked.key, found, write);
    return overfillsClock(dot, found) ? undefined : dot;
  }

  /** Serves a verified put if it fits its person's quota. */
  #admit(request: Request, put: CoordinatePut): void {
    const { person, found: clock, siblings } = request;
    const limit = this.#sessions.admitted(request.from)!.rights.limits.storedBytes;
    if (limit !== undefined) {
      const write = underPolicy(this.#env.ring!.view, put.key, put.write);
      const growth = (histories: readonly string[]) => growthOf(put.key, write, { clock, siblings }, histories);
      const verdict = this.#node.quotas.admit(person, limit, request.arrivedAt, growth);
      if (verdict === "full") {
        // A delete must pass at the quota, so it goes without the witnesses that it has no room for.
        const context = write.context.filter(({ actor }) => actor === write.actor || counterOf(clock, actor) > 0);
        if (context.length < write.context.length)
          return this.#admit(request, { ...put, write: { ...put.write, context } });
        return this.#onFull(request);
      }
      if (verdict === "retry") return this.#answer(request, OVERLOADED);
      if (verdict === "wait") {
        const id = this.#env.nextRequest();
        this.#running.set(id, request);
        this.#measuring.set(id, put);
        return;
      }
      request.reservation = verdict;
    }
    request.budget.charge({ read: 0, written: storedBytes(put, put.write.context, request) });
    this.#serve(request, put);
  }

  /** A stale or failed read makes a delete or a retry look like growth, so it is no reason for a refusal. */
  #onFull(request: Request): void {
    const replicas = this.#promptReplicasOf(request.asked.key);
    if (request.stage !== "rereading" && replicas > 1) this.#read(request, "rereading", replicas);
    else if (request.isUnread) this.#answer(request, OVERLOADED);
    else this.#deny(request, "stored-bytes");
  }

  #onServed(request: Request, result: ClientResult): void {
    request.reservation?.end(result);
    this.onMeasured();
    // The coordinator lacks the earlier attempt until the read has repaired it.
    if (request.isRetry && result.outcome === "failed" && result.failure.code === "too-many-siblings")
      return this.#answer(request, NOT_READY);
    // A put that has been stored must not be reported as denied, even if the role has changed since it began.
    if (request.asked.kind === "coordinate-put" || this.#isAllowed(request)) this.#answer(request, result);
  }

  #promptReplicasOf(key: Key): number {
    const env = this.#env;
    const prompt = (env.listOf(key)?.counted ?? []).filter((node) => env.reachable(node) && !env.slow(node));
    return Math.min(prompt.length, env.ring?.view.parameters.n ?? 0);
  }

  #read(request: Request, stage: "reading" | "rereading", r: number): void {
    const { ring, key } = request.asked;
    request.stage = stage;
    this.#run(request, { kind: "coordinate-get", request: 0, ring, ttlMs: READ_MS, key, r, pr: 0, hops: 0 });
  }

  /** With more hops, a request would bypass load shedding and could make this node coordinate a key of other nodes. */
  #serve(request: Request, asked: Asked): void {
    request.stage = "serving";
    this.#run(request, { ...asked, ttlMs: request.deadline - this.#env.now, hops: 0 });
  }

  #run(request: Request, asked: Asked): void {
    const own = this.#env.nextRequest();
    this.#running.set(own, request);
    this.#node.coordinate(request.from, { ...asked, request: own });
  }

  /** A request past its deadline gets no reply, because the guest has already reported a timeout. */
  #mayContinue(request: Request): boolean {
    if (!this.#isAllowed(request)) return false;
    // The guest may be willing to wait for longer than this node, so it must be told that nothing was written.
    if (this.#env.now >= request.deadline) this.#answer(request, OVERLOADED);
    return this.#env.now < request.deadline;
  }

  /** Denies the request unless the guest's current rights allow it. */
  #isAllowed(request: Request): boolean {
    const guest = this.#sessions.admitted(request.from);
    if (guest === undefined) return false;
    const why = denialOf(guest.rights, request.asked);
    const { asked } = request;
    const lacksCheck =
      storesValue(asked) &&
      requiresCheck(guest.rights.terms.definition, bucketIn(asked.key)) &&
      !this.#isChecked(asked);
    if (why !== undefined) this.#deny(request, why);
    else if (lacksCheck) this.#refuse(request, "unchecked");
    return why === undefined && !lacksCheck;
  }

  /** Unlike a denial, this says nothing about the role, so the guest is not sent its standing again. */
  #refuse(request: Request, why: "invalid" | "unchecked", issues?: string): void {
    this.#env.note({ what: "guest-denied", peer: request.from, message: request.asked.kind });
    this.#answer(request, { outcome: "failed", failure: { code: "denied", why, issues }, report: undefined });
  }

  #deny(request: Request, why: Denial, dot?: Dot): void {
    if (dot === undefined) this.#node.denied(request.from, request.asked);
    this.#answer(request, {
      outcome: "failed",
      failure: { code: "denied", why, ...(dot && { dot }) },
      report: undefined,
    });
  }

  #answer({ from, asked: { request }, epoch }: Request, result: ClientResult): void {
    this.#node.answer(from, { kind: "coordinate-reply", request, ring: this.#env.ring?.digest ?? 0, result }, epoch);
  }
}

/** A put with `siblingsMax` 0 only replicates a version that is stored already, and may come without its value. */
function storesValue(asked: Asked): boolean {
  return asked.kind === "coordinate-put" && asked.write.siblingsMax !== 0;
}

function isPutOf({ asked }: Request, key: Key): boolean {
  return asked.kind === "coordinate-put" && asked.key === key;
}

/** Every replica stores the whole record again, with its key, its clock and the siblings that the put leaves. */
function storedBytes({ key, write }: CoordinatePut, context: Clock, { found, siblings }: Request): number {
  const kept = siblings.filter(({ dots }) => !dots.every((dot) => covers(context, dot)));
  const values = [write, ...kept].reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
  return STORED_BYTES.record + utf8Length(key) + STORED_BYTES.entry * found.length + values;
}

function bytesOf({ asked }: Request): number {
  if (asked.kind === "coordinate-get") return 0;
  const { value, context, spared = [] } = asked.write;
  // An operation id takes no more memory than a clock entry.
  return (value?.length ?? 0) + CLOCK_ENTRY_BYTES * (context.length + spared.length);
}
