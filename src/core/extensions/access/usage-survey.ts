/**
 * Finds out how much guests store in the whole cluster. Each partition is reported by one of its holders, so a key
 * counts once however many replicas it has, and whichever members have them. A member that is the first choice for all
 * partitions, such as the only server, sends no message.
 *
 * Limits: a report has the PERSONS_MAX largest persons, each with its BUCKETS_MAX largest buckets. Callers bound the
 * number of surveys.
 */

import { isKeeper } from "../../dynamo/membership/membership.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import type { UsageFigures } from "./guest-protocol.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import type { UsageLedger } from "./usage-ledger.ts";
import { type UsageMessage, usageMessage } from "./usage-message.ts";
import type { Sum } from "./usage-sheet.ts";

const PERSONS_MAX = 10_000;
const BUCKETS_MAX = 8;
/** Most counts end within this time. After it, a member reports its stale sums rather than hold up writes. */
const COUNT_WAIT_MS: Millis = 1_000;
const REPLY_WAIT_MS: Millis = 2_000;

const UNKNOWN: UsageFigures = { bytes: 0, persons: [], isComplete: false, isCounting: false, histories: [] };

type Ledger = Pick<UsageLedger, "activate" | "countingSince" | "sums" | "totalOf">;
type Done = (usage: UsageFigures) => void;

export interface SurveyActions {
  /** Whether the node has started and knows its cluster. */
  isReady(): boolean;
}

export class UsageSurvey {
  readonly #env: Environment;
  readonly #ledger: Ledger;
  readonly #node: SurveyActions;
  readonly #asked = new Map<number, { readonly node: NodeId; readonly at: Millis; readonly done: Done }>();
  /** Reports that wait for this node's ledger. */
  readonly #deferred: (() => void)[] = [];
  #own: { readonly ring: Ring; readonly reportsAll: boolean } | undefined;

  constructor(env: Environment, ledger: Ledger, node: SurveyActions) {
    this.#env = env;
    this.#ledger = ledger;
    this.#node = node;
  }

  /** Calls `done` once, possibly before it returns. Without a person, reports all. */
  start(person: Person | undefined, done: Done): void {
    if (!this.#node.isReady()) return done(UNKNOWN);
    const sources = this.#sources((node) => this.#canReport(node));
    const reports: UsageFigures[] = [];
    const onReport: Done = (report) => {
      if (reports.push(report) === sources.size) done(joined(reports));
    };
    for (const [node, partitions] of sources)
      if (node === undefined) onReport(UNKNOWN);
      else if (node === this.#env.self) this.#report(person, partitions, onReport);
      else {
        const id = this.#env.nextRequest();
        this.#asked.set(id, { node, at: this.#env.now, done: onReport });
        this.#env.send(node, usageMessage({ type: "usage-request", id, person, partitions }), "foreground");
      }
  }

  /** The person's running total, if this member can tell it without a survey. */
  totalOf(person: Person): number | undefined {
    const { ring, self } = this.#env;
    if (ring === undefined || !this.#node.isReady()) return undefined;
    if (this.#own?.ring !== ring)
      this.#own = { ring, reportsAll: this.#sources(() => true).get(self)?.length === ring.view.claims.length };
    return this.#own.reportsAll ? this.#ledger.totalOf(person) : undefined;
  }

  onMessage(from: NodeId, message: UsageMessage): void {
    const { id } = message;
    if (message.type === "usage-reply")
      return this.#asked.get(id)?.node === from ? this.#end(id, message.usage) : undefined;
    const epoch = this.#env.epochOf(from);
    const reply: Done = (usage) =>
      this.#env.send(from, usageMessage({ type: "usage-reply", id, usage }), "foreground", epoch);
    if (message.partitions === undefined) this.start(message.person, reply);
    else this.#report(message.person, message.partitions, reply);
  }

  onTick(): void {
    const env = this.#env;
    for (const [id, { node, at }] of [...this.#asked])
      if (!env.reachable(node) || env.now - Math.max(at, env.progressAt(node, "bulk")) >= REPLY_WAIT_MS)
        this.#end(id, UNKNOWN);
    this.onCounted();
  }

  onCounted(): void {
    if (!this.#mustWait) for (const report of this.#deferred.splice(0)) report();
  }

  get #mustWait(): boolean {
    return this.#env.now - (this.#ledger.countingSince ?? -Infinity) < COUNT_WAIT_MS;
  }

  #end(id: number, usage: UsageFigures): void {
    const asked = this.#asked.get(id);
    this.#asked.delete(id);
    asked?.done(usage);
  }

  /** The partitions that each member is to report. Those under `undefined` have no holder that can. */
  #sources(canReport: (node: NodeId) => boolean): Map<NodeId | undefined, Partition[]> {
    const env = this.#env;
    const { members, claims } = env.ring!.view;
    // Servers come first, because they are rarely behind, and it is they that keep histories.
    const ranks = new Map(
      members
        .filter(({ node }) => node === env.self || canReport(node))
        .map((member) => [member.node, (isKeeper(member) ? 3 : 1) + Number(member.node === env.self)]),
    );
    const sources = new Map<NodeId | undefined, Partition[]>();
    for (const partition of claims.keys()) {
      let best: NodeId | undefined;
      for (const node of env.ring!.preferenceList(partition).counted)
        if ((ranks.get(node) ?? 0) > (best === undefined ? 0 : ranks.get(best)!)) best = node;
      (sources.get(best) ?? sources.set(best, []).get(best)!).push(partition);
    }
    return sources;
  }

  #canReport(node: NodeId): boolean {
    return this.#env.reachable(node) && !this.#env.slow(node);
  }

  #report(person: Person | undefined, partitions: readonly Partition[], done: Done): void {
    if (!this.#node.isReady()) return done(UNKNOWN);
    const report = (): void =>
      done({
        ...totalsOf(this.#ledger.sums(partitions, person)),
        isComplete: true,
        isCounting: this.#ledger.countingSince !== undefined,
        histories: Object.keys(this.#env.config.history),
      });
    this.#ledger.activate();
    if (this.#mustWait) this.#deferred.push(report);
    else report();
  }
}

function totalsOf(sums: Iterable<Sum>): Pick<UsageFigures, "bytes" | "persons"> {
  const totals = new Map<Person, Map<string, number>>();
  for (const [person, bucket, bytes] of sums) {
    const own = totals.get(person) ?? new Map<string, number>();
    totals.set(person, own.set(bucket, (own.get(bucket) ?? 0) + bytes));
  }
  const persons = [...totals].map(([person, own]) => {
    const buckets = largestFirst([...own].map(([name, bytes]) => ({ name, bytes })));
    return { person, bytes: sumOf(buckets), buckets: buckets.slice(0, BUCKETS_MAX) };
  });
  return { bytes: sumOf(persons), persons: largestFirst(persons).slice(0, PERSONS_MAX) };
}

function joined(reports: readonly UsageFigures[]): UsageFigures {
  if (reports.length === 1) return reports[0]!;
  const all = reports.flatMap(({ persons }) => persons);
  // A person's total includes the buckets that its report has left out.
  const totals = new Map<Person, number>();
  for (const { person, bytes } of all) totals.set(person, (totals.get(person) ?? 0) + bytes);
  const sums = all.flatMap(({ person, buckets }) => buckets.map(({ name, bytes }): Sum => [person, name, bytes]));
  return {
    bytes: sumOf(reports),
    persons: largestFirst(totalsOf(sums).persons.map((each) => ({ ...each, bytes: totals.get(each.person)! }))),
    isComplete: reports.every(({ isComplete }) => isComplete),
    isCounting: reports.some(({ isCounting }) => isCounting),
    histories: [...new Set(reports.flatMap(({ histories }) => histories))],
  };
}

const sumOf = (items: readonly { readonly bytes: number }[]): number =>
  items.reduce((sum, each) => sum + each.bytes, 0);

function largestFirst<Item extends { readonly bytes: number }>(items: readonly Item[]): Item[] {
  return items.filter(({ bytes }) => bytes > 0).sort((a, b) => b.bytes - a.bytes);
}
