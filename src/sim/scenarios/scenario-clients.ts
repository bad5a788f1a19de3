/**
 * Implements the client commands of a scenario, such as `a put carts/bob milk`. The client at each node remembers the
 * contexts of its last read and its last put of each key. Limit: a request may take up to WAIT_MS_MAX.
 */

import { Prng } from "../../base/prng.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { operationPrefix, personIn } from "../../core/dynamo/protocol/person.ts";
import { type BucketPolicy, bucketNameOf } from "../../core/dynamo/membership/buckets.ts";
import { isBeyond } from "../../core/extensions/follow/followed.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { type Seen, promisedOf } from "../clients/client-history.ts";
import { formatResult } from "../transcript.ts";
import type { Simulator } from "../world/simulator.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";
import type { ScenarioTranscript } from "./scenario-transcript.ts";
import { ScenarioError, numbersOf, signedDuration } from "./scenario-words.ts";

export const WAIT_MS_MAX: Millis = 20_000;

export class ScenarioClients {
  /** The records that each node has received for the keys that it follows. */
  readonly followed = new Map<NodeId, { readonly records: Map<Key, DvvSet>; state: string }>();
  readonly #cluster: ScenarioCluster;
  readonly #world: Simulator;
  readonly #transcript: ScenarioTranscript;
  /** The contexts of the last read and the last put, by node and key. */
  readonly #read = new Map<string, Seen>();
  readonly #put = new Map<string, Seen>();
  /** The ids of puts that the script names by `op=`. */
  readonly #operations = new Map<string, OperationId>();
  readonly #bucketsSet = new Set<string>();
  readonly #answers = new Map<NodeId, string>();
  /** The offset of the client's clock at each node. */
  readonly #clocks = new Map<NodeId, Millis>();
  readonly #prng = Prng.fromNumber(1);

  constructor(cluster: ScenarioCluster) {
    this.#cluster = cluster;
    this.#world = cluster.simulator;
    this.#transcript = cluster.transcript;
  }

  /** The outcome of the last request at this node: "ok", "none", or the code of the failure. */
  answerAt(node: NodeId): string {
    return this.#answers.get(node) ?? "none";
  }

  setClock(words: readonly string[]): void {
    const [name, wrong] = words;
    this.#clocks.set(this.#cluster.node(name), signedDuration(wrong));
  }

  request(nodeName: string, words: readonly string[]): void {
    const node = this.#cluster.node(nodeName);
    const [verb, keyText = "", ...rest] = words;
    if (verb === "bucket") return this.#setBucket(node, keyText, rest);
    if (verb === "follow") return this.#follow(node, keyText, rest);
    if (verb === "send") {
      const to = rest.length === 0 ? undefined : this.#cluster.several(rest);
      return this.#world.post(node, { channel: "chat", text: keyText, to });
    }
    if (verb !== "put" && verb !== "get" && verb !== "delete")
      throw new ScenarioError(`unknown command "${nodeName} ${verb ?? ""}"`);
    const key = keyText as Key;
    const value = verb === "put" ? rest.shift() : undefined;
    if (verb === "put" && value === undefined)
      throw new ScenarioError("put needs a key and a value: NODE put KEY VALUE");
    const times = numbersOf(rest).get("times") ?? 1;
    for (let i = 1; i <= times; i++) {
      this.#transcript.quiet = i < times;
      if (verb === "get") {
        this.get(node, key, rest);
        continue;
      }
      const text = times === 1 ? value : value?.replace("#", String(i));
      const bytes = text === undefined ? null : utf8Encode(text.padEnd(1_024 * (numbersOf(rest).get("kib") ?? 0)));
      this.sendRequest(node, rest.includes("later"), (done) => this.#write(node, key, bytes, rest, done));
    }
  }

  #follow(node: NodeId, prefix: string, words: readonly string[]): void {
    const after = words.find((word) => word.startsWith("after="))?.slice("after=".length) as Key | undefined;
    const [isOneKey, reverse] = [words.includes("only"), words.includes("reverse")];
    const cache = words.find((word) => word.startsWith("cached="))?.slice("cached=".length);
    const had = cache === undefined ? [] : this.followed.get(this.#cluster.node(cache))!.records;
    const cached = [...had].map(([key, set]) => ({ key, set }));
    const wanted = { prefix, isOneKey, after, reverse, limit: numbersOf(words).get("limit"), cached };
    const followed = { records: new Map<Key, DvvSet>(), state: "waiting" };
    this.followed.set(node, followed);
    const request = this.#world.follow(node, wanted, (what) => {
      if (what === undefined) return;
      for (const { key, set } of what.records) followed.records.set(key, set);
      for (const key of followed.records.keys()) if (isBeyond(wanted, key, what.until)) followed.records.delete(key);
      followed.state = what.complete ? "complete" : what.waits ? "waiting" : "incomplete";
      this.#world.followMore(node, request);
    });
  }

  #setBucket(node: NodeId, name: string, [policy = "", ...rest]: readonly string[]): void {
    const numbers = numbersOf(rest);
    const buffered = rest.includes("buffered");
    const [r, w, pr, pw, dw] = ["r", "w", "pr", "pw", "dw"].map((quorum) => numbers.get(quorum));
    this.#bucketsSet.add(name);
    this.awaitAnswer(node, rest.includes("later"), (answer) =>
      this.#world.setBucket(node, name, { r, w, pr, pw, dw, buffered, policy: policy as BucketPolicy }, (refusal) => {
        const fault = refusal?.code === "invalid" ? refusal.fault : refusal?.code;
        answer(refusal?.code ?? "ok", fault === undefined ? "bucket set" : `bucket refused: ${fault}`);
      }),
    );
  }

  get(node: NodeId, key: Key, words: readonly string[]): DvvSet | undefined {
    let set: DvvSet | undefined;
    const numbers = numbersOf(words);
    this.sendRequest(node, words.includes("later"), (done) =>
      this.#world.get(node, key, { r: numbers.get("r"), pr: numbers.get("pr") }, (result) => {
        done(result);
        if (result?.outcome !== "got") return;
        set = result.set;
        this.#cluster.records.check(key, result.set, node, "answers with");
        this.#read.set(`${node} ${key}`, {
          context: result.set.clock,
          seen: this.#cluster.history.of(key).seenIn(result.set),
          prefer: result.first,
        });
      }),
    );
    return set;
  }

  /** Sends a request and, unless `later`, waits for the reply. */
  sendRequest(node: NodeId, later: boolean, ask: (done: (result: ClientResult | undefined) => void) => void): void {
    this.awaitAnswer(node, later, (answer) =>
      ask((result) => {
        if (result === undefined) answer("none", "no answer");
        else
          answer(
            result.outcome === "failed" ? result.failure.code : "ok",
            formatResult(result, this.#transcript.names),
          );
      }),
    );
  }

  /**
   * Sends a request and waits for the reply unless `later` is set. `answer` takes a one-word outcome and the transcript
   * line.
   */
  awaitAnswer(node: NodeId, later: boolean, ask: (answer: (outcome: string, text: string) => void) => void): void {
    let answered = false;
    this.#answers.delete(node);
    ask((outcome, text) => {
      answered = true;
      this.#answers.set(node, outcome);
      this.#transcript.log(node, `= ${text}`);
    });
    if (later) return;
    const until = this.#world.now + WAIT_MS_MAX;
    while (!answered && this.#world.now < until) this.#world.step();
    if (!answered) this.#transcript.add("no answer yet");
  }

  #write(
    node: NodeId,
    key: Key,
    value: Uint8Array | null,
    words: readonly string[],
    done: (result: ClientResult | undefined) => void,
  ): void {
    const base = this.#baseOf(node, key, words);
    const name = words.find((word) => word.startsWith("op="));
    const operation = (name === undefined ? undefined : this.#operations.get(name)) ?? this.#newOperation(node);
    if (name !== undefined) this.#operations.set(name, operation);
    const history = this.#cluster.history.of(key);
    const put =
      history.byId.get(operation) ??
      this.#cluster.history.put(key, { operation, value, context: base?.context ?? [], seen: base?.seen });
    const option = (prefix: string) => words.find((word) => word.startsWith(prefix))?.slice(prefix.length);
    const [sparing, pin] = [option("sparing="), option("pin=")];
    const spared = sparing?.split(",").map((each) => this.#operationNamed(each));
    const write = {
      ...((spared !== undefined || words.includes("conditional")) && { siblingsMax: 1, spared }),
      ...(words.includes("elsewhere") && { needsOtherDevice: true as const }),
      ...(numbersOf(words).has("losses") && { losses: numbersOf(words).get("losses") }),
      ...(pin !== undefined && { isPinned: true }),
      value,
      context: put.context,
      operation,
      at: this.#world.wallAt(node) + (this.#clocks.get(node) ?? 0),
      w: numbersOf(words).get("w"),
      pw: numbersOf(words).get("pw"),
      dw: numbersOf(words).get("dw"),
      policy: this.#bucketsSet.has(bucketNameOf(key) ?? "")
        ? undefined
        : history.lastWriteWins
          ? "last-write-wins"
          : "siblings",
    } as const;
    const prefer = pin === undefined ? base?.prefer : this.#cluster.node(pin);
    this.#world.put(node, key, write, { prefer }, (result) => {
      done(result);
      if (result?.outcome !== "put") return;
      const { coordinator } = result.report;
      this.#cluster.durability.onAcknowledged(put, result.report.needed, 0, result.report.strictAnswered);
      const needed = promisedOf(result.report, this.#world.viewOf(coordinator)?.parameters.n ?? Infinity);
      if (put.acknowledged === undefined || put.acknowledged.needed < needed)
        put.acknowledged = { needed, at: this.#world.now, coordinator, flushed: result.report.strictNeeded };
      const seen = put.past.copy();
      seen.add(put.index);
      this.#put.set(`${node} ${key}`, { context: result.clock, seen, prefer: undefined });
    });
  }

  #operationNamed(name: string): OperationId {
    const operation = this.#operations.get(`op=${name}`);
    if (operation === undefined) throw new ScenarioError(`no earlier put has op=${name}`);
    return operation;
  }

  #newOperation(node: NodeId): OperationId {
    const prefix = operationPrefix(personIn(node) ?? "");
    return (prefix + this.#prng.hex(16).slice(prefix.length)) as OperationId;
  }

  /** The context selected by `seen` or `own`; undefined for a put without a context. */
  #baseOf(node: NodeId, key: Key, words: readonly string[]): Seen | undefined {
    for (const word of words) {
      const [what, whose] = word.split("=");
      if (what !== "seen" && what !== "own") continue;
      const from = whose === undefined ? node : this.#cluster.node(whose);
      const base = (what === "seen" ? this.#read : this.#put).get(`${from} ${key}`);
      if (base === undefined) throw new ScenarioError(`${this.#world.nameOf(from)} has no context for ${key}`);
      // A context from another node must not move the put to the node that answered the read first.
      return from === node ? base : { ...base, prefer: undefined };
    }
    return undefined;
  }
}
