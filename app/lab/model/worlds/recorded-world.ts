/**
 * The world of real tabs at one point in its recording. It shows the state at that time, plus the eventual fate of each
 * message so that the message can be drawn in flight. The object is immutable: each time has its own object. Actions
 * always apply to the present.
 *
 * A node that does not report is known only through the other nodes' views. It is down if all reporting nodes consider
 * it down, and gone if it is no longer a member.
 */

import type { Key, Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type Member, hasDeparted, isKeeper, memberOf } from "../../../../src/core/dynamo/membership/membership.ts";
import type { Plan, PlannedChange } from "../../../../src/core/dynamo/membership/membership-plan.ts";
import type { NodeView } from "../../../../src/core/node.ts";
import type { DvvSet } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { PreferenceList } from "../../../../src/core/dynamo/ring/ring.ts";
import type { StatisticsSnapshot } from "../../../../src/core/dynamo/statistics/statistics.ts";
import type { LabAction } from "./actions.ts";
import { type Moment, countUpTo, momentAt } from "../time/value-history.ts";
import { type LabOptions, defaultLabOptions } from "./options.ts";
import { listIn, listsIn, planIn } from "./rings.ts";
import { NO_FAULTS, type Snapshot, type TabFaults, type TabPhase } from "../tabs/tab-reports.ts";
import type { Flight, LabNode, LabWorld, NodeState, RecordsOfKey, TraceRecord } from "./world.ts";

export interface KeyState extends Omit<RecordsOfKey, "hints"> {
  readonly hints: ReadonlyMap<NodeId, DvvSet>;
}

/** A node that has appeared in the recording, either through its own reports or in another node's view. */
export interface KnownTab {
  readonly id: NodeId;
  name: string;
  readonly metAt: Millis;
  /** The history of the tab's phase; empty if the tab has never reported. "silent" means it has stopped reporting. */
  readonly phases: Moment<TabPhase | "silent">[];
  readonly snapshots: Moment<Snapshot>[];
  readonly faults: Moment<TabFaults>[];
  isLight: boolean;
}

/** All retained data about the cluster, from the start of the recording until now. */
export interface Recording {
  readonly abilities: ReadonlySet<LabAction["do"]>;
  readonly tabs: readonly KnownTab[];
  readonly trace: readonly TraceRecord[];
  readonly flights: readonly Flight[];
  isCut(from: NodeId, to: NodeId, at: Millis): boolean;
  stateAt(node: NodeId, key: Key, at: Millis): KeyState | undefined;
  act(act: LabAction): void;
}

export class RecordedWorld implements LabWorld {
  readonly kind = "tabs";
  readonly now: Millis;
  readonly abilities: ReadonlySet<LabAction["do"]>;
  readonly #recording: Recording;
  readonly #tabs: ReadonlyMap<NodeId, KnownTab>;
  #nodes: readonly LabNode[] | undefined;
  #trace: readonly TraceRecord[] | undefined;
  #flights: readonly Flight[] | undefined;

  constructor(recording: Recording, at: Millis) {
    this.#recording = recording;
    this.now = at;
    this.abilities = recording.abilities;
    this.#tabs = new Map(recording.tabs.filter(({ metAt }) => metAt <= at).map((tab) => [tab.id, tab]));
  }

  get nodes(): readonly LabNode[] {
    this.#nodes ??= [...this.#tabs.values()].map((tab) => this.#nodeOf(tab));
    return this.#nodes;
  }

  /** Describes the tabs in the terms of a simulated world: their nodes and the cluster's parameters. */
  get options(): LabOptions {
    const parameters = this.nodes.flatMap(({ id }) => this.viewOf(id)?.view?.parameters ?? [])[0];
    const nodes = this.nodes.map(({ name, capacity, zone }) => ({ name, capacity, zone }));
    return { ...defaultLabOptions, nodes, parameters: parameters ?? defaultLabOptions.parameters };
  }

  get cuts(): readonly { readonly from: NodeId; readonly to: NodeId }[] {
    const ids = [...this.#tabs.keys()];
    return ids.flatMap((from) =>
      ids.flatMap((to) => (from !== to && this.#recording.isCut(from, to, this.now) ? [{ from, to }] : [])),
    );
  }

  get serverDown(): boolean {
    return [...this.#tabs.values()].some((tab) => momentAt(tab.faults, this.now)?.serverCut === true);
  }

  get flights(): readonly Flight[] {
    this.#flights ??= this.#recording.flights
      .filter(({ sentAt }) => sentAt <= this.now)
      .map((flight) => this.#heldBack(flightAt(flight, this.now)));
    return this.#flights;
  }

  get flightsUnderWay(): readonly Flight[] {
    return this.flights.filter(({ endedAt }) => endedAt === undefined);
  }

  get trace(): readonly TraceRecord[] {
    const { trace } = this.#recording;
    this.#trace ??= trace.slice(0, countUpTo(trace, this.now));
    return this.#trace;
  }

  /** Whether the tab was reporting at this time, regardless of the state of its node. */
  reports(node: NodeId): boolean {
    const phase = momentAt(this.#tabs.get(node)?.phases ?? [], this.now);
    return phase === "opening" || phase === "open" || phase === "closed";
  }

  viewOf(node: NodeId): NodeView | undefined {
    const tab = this.#tabs.get(node);
    if (tab === undefined || momentAt(tab.phases, this.now) !== "open") return undefined;
    return momentAt(tab.snapshots, this.now)?.view;
  }

  statisticsOf(node: NodeId): StatisticsSnapshot | undefined {
    const tab = this.#tabs.get(node);
    return tab === undefined ? undefined : momentAt(tab.snapshots, this.now)?.statistics;
  }

  recordsOf(node: NodeId, key: Key): RecordsOfKey {
    const state = this.#recording.stateAt(node, key, this.now);
    const tab = this.#tabs.get(node);
    if (state === undefined || tab === undefined || this.#stateOf(tab) === "gone")
      return { record: undefined, damaged: false, hints: [], isUnknown: !this.reports(node) };
    return { ...state, hints: [...state.hints].map(([target, set]) => ({ target, set })) };
  }

  /** Always undefined, because tabs do not report their whole disk. */
  treeOf(): undefined {
    return undefined;
  }

  /** Always undefined, because tabs do not report everything that is needed to encode a message. */
  letterOf(): undefined {
    return undefined;
  }

  preferenceListAt(node: NodeId, key: Key): PreferenceList | undefined {
    return listIn(this.viewOf(node)?.view, key);
  }

  listsAt(node: NodeId): readonly PreferenceList[] {
    return listsIn(this.viewOf(node)?.view);
  }

  planAt(node: NodeId, change: PlannedChange): Plan | undefined {
    return planIn(this.viewOf(node)?.view, change);
  }

  act(act: LabAction): void {
    this.#recording.act(act);
  }

  #nodeOf(tab: KnownTab): LabNode {
    const member = this.#entryOf(tab);
    const faults = momentAt(tab.faults, this.now) ?? NO_FAULTS;
    return {
      id: tab.id,
      name: tab.name,
      state: this.#stateOf(tab),
      zone: member?.zone ?? "not known",
      capacity: member?.capacity ?? 0,
      hidden: member?.hidden ?? false,
      clockSkewMs: faults.clockSkewMs,
      isLight: tab.isLight,
      isServer: member !== undefined && (member.capacity === 0 || isKeeper(member)) && !tab.isLight,
      diskFull: faults.diskFull,
      diskSlowness: 1,
      networkSlowness: 1,
      addedLatencyMs: faults.addedLatencyMs,
      grayMs: 0,
    };
  }

  /** Marks a message in flight as held if its receiver is frozen. */
  #heldBack(flight: Flight): Flight {
    const to = this.#tabs.get(flight.to);
    if (flight.endedAt !== undefined || to === undefined || this.#stateOf(to) !== "frozen") return flight;
    return { ...flight, fate: "held", arrivesAt: flight.sentAt };
  }

  /** The newest member entry for this tab, in its own view or in the others'. */
  #entryOf(tab: KnownTab): Member | undefined {
    const views = [tab, ...this.#tabs.values()].flatMap((each) => momentAt(each.snapshots, this.now)?.view.view ?? []);
    const entries = views.flatMap((view) => memberOf(view, tab.id) ?? []);
    return entries.sort((a, b) => b.incarnation - a.incarnation || b.version - a.version)[0];
  }

  #stateOf(tab: KnownTab): NodeState {
    const phase = momentAt(tab.phases, this.now);
    if (phase === "gone") return "gone";
    if (phase === "open" && momentAt(tab.faults, this.now)?.frozen === true) return "frozen";
    if (phase === "open" || phase === "opening") return "running";
    if (phase === "closed" || phase === "away") return "down";
    const entry = this.#entryOf(tab);
    if (entry !== undefined && hasDeparted(entry)) return "gone";
    const beliefs = [...this.#tabs.keys()].flatMap((node) =>
      this.reports(node) ? (this.viewOf(node)?.peers.filter((peer) => peer.node === tab.id) ?? []) : [],
    );
    return beliefs.length > 0 && beliefs.every(({ reachability }) => reachability === "down") ? "down" : "running";
  }
}

/** The state of a flight at a time after it was sent. If it arrived later, `arrivesAt` gives the time. */
export function flightAt(flight: Flight, at: Millis): Flight {
  const { endedAt } = flight;
  if (endedAt === undefined) return flight;
  if (endedAt <= at) return flight;
  const arrivesAt = flight.fate === "arrived" || flight.fate === "late" ? endedAt : undefined;
  return { ...flight, fate: "under-way", arrivesAt, endedAt: undefined, lostBy: undefined };
}
