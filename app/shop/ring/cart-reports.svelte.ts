/** What the nodes have reported about one cart, and the happenings that follow from their reports. */

import type { KeyEvent, KeyReport, Outline } from "../../../src/client/bindings/key-reports.ts";
import type { Clock, Dot } from "../../../src/core/dynamo/replica/dvvset.ts";
import type { Arrival, Happening, OwnRequest } from "./happenings.ts";

const ARRIVALS_MAX = 128;
const CLOCKS_MAX = 128;
/** The reports of a repair's two ends arrive within this time of each other. */
const PAIRING_MS = 700;

/** `holder` stores a hint for `target`. */
export interface KeptHint {
  readonly holder: string;
  readonly target: string;
}

export class CartReports {
  /** The last report of each node. It is out of date if this tab no longer reaches the node. */
  byNode: ReadonlyMap<string, KeyReport> = $state.raw(new Map());
  #arrivals: readonly Arrival[] = $state.raw([]);
  /** By operation id. A clock outlives the report that named it, because a node forgets it in a handoff or a reload. */
  #clocks: ReadonlyMap<string, Clock> = $state.raw(new Map());
  /** The id under which this tab's last write was stored. A guest's store changes the id that the page gave. */
  #ownOperation: string | undefined = $state();
  readonly #self: string;
  readonly #tell: (happening: Happening) => void;
  /** The coordinator that has last sent each node a read repair. */
  readonly #repairers = new Map<string, { readonly from: string; readonly atMs: number }>();
  #read: { readonly clock: Clock; readonly atMs: number } | undefined;
  #write: (OwnRequest & { kind: "write" }) | undefined;

  constructor(self: string, tell: (happening: Happening) => void) {
    this.#self = self;
    this.#tell = tell;
  }

  hintsAt(nodes: readonly string[]): KeptHint[] {
    return nodes.flatMap((holder) => this.byNode.get(holder)?.targets.map((target) => ({ holder, target })) ?? []);
  }

  /** A version's own clock, if a node has reported that it held the version without siblings, as a copy or a hint. */
  clockOf(operation: string): Clock | undefined {
    return this.#clocks.get(operation);
  }

  arrivalsOf(given: string, isGuest = false): Arrival[] {
    const stored = isGuest && given === this.#write?.operation ? this.#ownOperation : given;
    return this.#arrivals.filter(({ operation }) => operation === stored);
  }

  onRequest(request: OwnRequest, startedAtMs: number): void {
    this.#tell(request);
    if (request.kind === "write") this.#write = request;
    else this.#read = request.outcome === "refused" ? undefined : { clock: request.clock, atMs: startedAtMs };
    for (const [node, { copy }] of this.byNode) this.#judgeRead(node, copy);
  }

  onReport(node: string, report: KeyReport): void {
    this.byNode = new Map(this.byNode).set(node, report);
    this.#takeClocks(report);
    for (const event of report.events ?? []) this.#onEvent(node, event, report);
    this.#judgeRead(node, report.copy);
  }

  #takeClocks({ copy, hints = [], lastAlone }: KeyReport): void {
    const versions = [...[copy, ...hints].flatMap((outline) => outline?.versions ?? []), lastAlone];
    const news = versions.flatMap((it) =>
      it?.clock && !this.#clocks.has(it.operation) ? [[it.operation, it.clock] as const] : [],
    );
    if (news.length > 0) this.#clocks = new Map([...this.#clocks, ...news].slice(-CLOCKS_MAX));
  }

  #onEvent(node: string, event: KeyEvent, report: KeyReport): void {
    if (event.what === "hint-delivered") this.#tell({ kind: "handoff", ways: [{ from: node, to: event.target }] });
    else if (event.what === "read-repair") this.#repairers.set(event.to, { from: node, atMs: Date.now() });
    else if (event.what === "merged" && event.purpose === "repair") this.#onRepaired(node);
    else if (event.what !== "merged" || event.purpose === "write") this.#onArrival(node, report);
    if (event.what !== "minted") return;
    const version = [report.copy!, ...report.hints!]
      .flatMap(({ versions }) => versions)
      .find(({ dots }) => dots.some(({ actor, counter }) => actor === event.actor && counter === event.counter));
    if (version === undefined) return;
    const { operation } = version;
    if (event.actor.startsWith(this.#self) || operation === this.#write?.operation) this.#ownOperation = operation;
    else this.#tell({ kind: "other-write", operation, coordinator: node });
  }

  #onArrival(node: string, { copy, hints = [], targets }: KeyReport): void {
    const operationsOf = (outline: Outline | undefined) => outline?.versions.map(({ operation }) => operation) ?? [];
    const arrivals = [...new Set([copy, ...hints].flatMap(operationsOf))].map((operation) => ({
      node,
      operation,
      hintFor: targets.filter((_, i) => operationsOf(hints[i]).includes(operation)),
    }));
    this.#arrivals = [...this.#arrivals, ...arrivals].slice(-ARRIVALS_MAX);
  }

  /** Only the receiver knows that a repair has changed its copy, and only a coordinator that a read was the cause. */
  #onRepaired(to: string): void {
    const sinceMs = Date.now() - PAIRING_MS;
    setTimeout(() => {
      const { from, atMs = 0 } = this.#repairers.get(to) ?? {};
      this.#tell(atMs >= sinceMs ? { kind: "read-repair", from: from!, to } : { kind: "anti-entropy", node: to });
    }, PAIRING_MS);
  }

  /** A tab that is cut off cannot know that its read is stale. It finds out when the others' writes arrive. */
  #judgeRead(node: string, copy: Outline | undefined): void {
    const read = this.#read;
    if (read === undefined || copy === undefined) return;
    const isRead = (dot: Dot) => read.clock.some(({ actor, counter }) => actor === dot.actor && counter >= dot.counter);
    if (!copy.versions.some(({ at, dots }) => at < read.atMs && !dots.some(isRead))) return;
    this.#read = undefined;
    this.#tell({ kind: "stale", returned: read.clock, missed: copy.clock, node });
  }
}
