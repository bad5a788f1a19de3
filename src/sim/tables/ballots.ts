/** Each node's voting state, in memory or on its flushed disk, and which nodes could win an election with it. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { LogPosition } from "../../core/tables/rows/entry.ts";
import type { SavedState } from "../../core/tables/raft/saved-state.ts";
import type { Configuration } from "../../core/tables/raft/quorum.ts";
import { DISK_PREFIX } from "../../core/tables/raft/table-disk.ts";
import type { Simulator } from "../world/simulator.ts";
import type { LogTree, Logged } from "./log-tree.ts";

export interface Ballot {
  readonly era: string;
  readonly term: number;
  readonly vote: NodeId | undefined;
  readonly last: LogPosition;
  readonly hasRows: boolean;
  readonly isLogOnly?: boolean | undefined;
  /** The node cannot vote, because its disk is lost, corrupt or untrusted. */
  readonly isVoid: boolean;
}

const BLANK: Ballot = { era: "", term: 0, vote: undefined, last: { index: 0, term: 0 }, hasRows: false, isVoid: false };
const VOID: Ballot = { ...BLANK, isVoid: true };

/** Reimplements the quorum rule, so that a mistake in `quorum.ts` is not repeated here. */
export function isMajority({ now, old = now }: Configuration, agrees: (node: NodeId) => boolean): boolean {
  return [now, old].every((set) => set.reduce((sum, { node, votes }) => sum + (agrees(node) ? votes : -votes), 0) > 0);
}

function grants(voter: Ballot | undefined, { era, last }: Ballot): boolean {
  if (voter === undefined || voter.isVoid || voter.era > era) return false;
  return voter.era < era || (voter.last.term - last.term || voter.last.index - last.index) <= 0;
}

export class Ballots {
  readonly #simulator: Simulator;
  readonly #tree: LogTree;
  readonly #lastParsed = new Map<string, { readonly text: string; readonly value: unknown }>();

  constructor(simulator: Simulator, tree: LogTree) {
    this.#simulator = simulator;
    this.#tree = tree;
  }

  /** The node's state as it would be after a power failure now. */
  flushed(node: NodeId): Ballot {
    const disk = this.#simulator.diskOf(node);
    const text = disk.flushedTable(`${DISK_PREFIX}state`);
    if (text === undefined || this.#simulator.stateOf(node) === "wiped") return VOID;
    if (text === null) return BLANK;
    const { era, term, vote, isDoubtful, log } = this.#parsed<SavedState>(`${node} state`, text);
    const entry = log.lastIndex === log.base.index ? null : disk.flushedTable(`${DISK_PREFIX}log/${log.lastIndex}`);
    const last = { index: log.lastIndex, term: entry ? this.#parsed<LogPosition>(node, entry).term : log.base.term };
    const isVoid = isDoubtful || entry === undefined;
    return { era, term, vote, last, hasRows: log.hasRows, isLogOnly: log.isLogOnly, isVoid };
  }

  #parsed<T>(name: string, text: string): T {
    if (this.#lastParsed.get(name)?.text !== text) this.#lastParsed.set(name, { text, value: JSON.parse(text) });
    return this.#lastParsed.get(name)!.value as T;
  }

  inMemory(node: NodeId): Ballot {
    const replica = this.#simulator.tablesOf(node)?.group?.replica;
    if (replica === undefined) return this.flushed(node);
    const { era, term, vote, log, isDoubtful } = replica;
    return { era, term, vote, last: log.last, hasRows: log.hasRows, isVoid: isDoubtful };
  }

  /** Whether these nodes could elect one of themselves, given their in-memory state. */
  canElect(era: string, nodes: readonly NodeId[]): boolean {
    const ballots = new Map(nodes.map((node) => [node, this.inMemory(node)]));
    return [...ballots].some(([node, own]) => {
      const seats = this.#simulator.tablesOf(node)?.group?.replica.log.config;
      const isFit = own.era === era && own.hasRows && !own.isVoid;
      return isFit && seats !== undefined && isMajority(seats, (voter) => grants(ballots.get(voter), own));
    });
  }

  /** The nodes that could win in this era if only the nodes in `ballots` voted, each with its last log entry. */
  electable(era: string, ballots: ReadonlyMap<NodeId, Ballot>): (readonly [NodeId, Logged])[] {
    return [...ballots].flatMap(([node, own]) => {
      const mayStand = (own.hasRows || own.isLogOnly === true) && !own.isVoid;
      const last = own.era === era && mayStand ? this.#tree.at(era, own.last) : undefined;
      const wins = last !== undefined && isMajority(last.seats, (voter) => grants(ballots.get(voter), own));
      return wins ? [[node, last] as const] : [];
    });
  }
}
