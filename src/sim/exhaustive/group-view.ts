/** The requests that the table worlds send, and their checker's view of a node. All use one item, a counter. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { addressOf } from "../../core/tables/rows/address.ts";
import { foundIn } from "../../core/tables/rows/entry.ts";
import type { Log } from "../../core/tables/raft/log.ts";
import type { Configuration } from "../../core/tables/raft/quorum.ts";
import type { FoundItem, TableRequest } from "../../core/tables/table-request.ts";
import { fingerprintOf } from "./fingerprint.ts";
import {
  type GroupDisk,
  type GroupEffect,
  type GroupEvent,
  GroupNode,
  type GroupNodeOptions,
  type Remains,
} from "./group-node.ts";

const TABLE = "tickets";
const KEY = { show: "hamlet" };
const ADDRESS = addressOf(TABLE, [KEY.show]);

/** "add" increments the item. "take" does so only if the item is absent, like selling the last ticket. */
export type WriteKind = "define" | "add" | "take";

/** The operation id encodes the kind of write, so that the checker can replay it. */
export const operationOf = (kind: WriteKind, name: string): string => `${kind} ${name}`.padEnd(32);
export const kindOf = (operation: string): WriteKind => operation.split(" ")[0] as WriteKind;

export function writing(operation: string): TableRequest {
  const kind = kindOf(operation);
  if (kind === "define") return { kind, table: TABLE, settings: { partition: "show" }, operation };
  const condition = kind === "take" ? "absent" : undefined;
  const change = { add: { sold: 1 } };
  return { kind: "write", writes: [{ table: TABLE, kind: "update", item: KEY, change, condition }], operation };
}

export const READING: TableRequest = { kind: "get", keys: [{ table: TABLE, key: KEY }], isEventual: false };

export interface Counter {
  readonly version: number;
  readonly sold: number;
}

export function counterOf({ version, text }: FoundItem): Counter {
  return { version, sold: text === undefined ? 0 : (JSON.parse(text) as Counter).sold };
}

export interface LogView {
  readonly era: string;
  /** The index before the first entry. */
  readonly base: number;
  readonly hasRows: boolean;
  readonly isLogOnly: boolean;
  /** `name` is the entry's fingerprint, so equal entries have equal names. */
  readonly entries: readonly { readonly name: string; readonly operation: string | undefined }[];
}

export interface GroupView {
  readonly flushed: GroupDisk;
  /** The log that a restart after a power failure would find. */
  readonly durable: () => LogView;
  readonly remains: readonly Remains[];
  readonly isStoring: boolean;
  /** The time until the node's timer fires; Infinity if none is set. */
  readonly wakesInMs: Millis;
  /** Undefined unless the node is running. */
  readonly running:
    | (LogView & {
        readonly term: number;
        readonly leads: boolean;
        readonly serves: boolean;
        readonly committed: number;
        readonly seats: Configuration;
        readonly counter: Counter;
      })
    | undefined;
}

export interface GroupNodes {
  readonly options: GroupNodeOptions;
  readonly event: GroupEvent;
  readonly effect: GroupEffect;
  readonly view: GroupView;
}

function logViewOf({ era, log }: { readonly era: string; readonly log: Log }): LogView {
  const entries = log.entriesFrom(log.base.index + 1, Infinity);
  return {
    era,
    base: log.base.index,
    hasRows: log.hasRows,
    isLogOnly: log.isLogOnly,
    entries: entries.map((entry) => ({ name: fingerprintOf(entry), operation: entry.operation })),
  };
}

/**
 * Builds views of nodes. It interns disks and logs, because a view is kept for every state and most share them. Its
 * memory grows with the size of one world.
 */
export class Inspector {
  readonly #disks = new Map<string, Pick<GroupView, "flushed" | "durable">>();
  readonly #running = new Map<string, GroupView["running"]>();

  nodeOf(options: GroupNodeOptions): GroupNode & { inspect(): GroupView } {
    const node = new GroupNode(options);
    return Object.assign(node, { inspect: () => this.#viewOf(node, options) });
  }

  #viewOf(node: GroupNode, options: GroupNodeOptions): GroupView {
    const { remains, group } = node;
    return {
      ...this.#diskOf(node, options),
      remains,
      isStoring: remains.includes("storing"),
      wakesInMs: (group?.wakeAt ?? Infinity) - node.now,
      running: this.#runningOf(node),
    };
  }

  #diskOf(node: GroupNode, options: GroupNodeOptions): Pick<GroupView, "flushed" | "durable"> {
    const name = fingerprintOf(node.flushed);
    const known = this.#disks.get(name);
    if (known !== undefined) return known;
    const flushed = new Map(node.flushed);
    let log: LogView | undefined;
    const durable = () => (log ??= logViewOf(new GroupNode({ ...options, disk: flushed }).restored()));
    this.#disks.set(name, { flushed, durable });
    return { flushed, durable };
  }

  #runningOf({ group }: GroupNode): GroupView["running"] {
    if (group === undefined) return undefined;
    const { term, leads, role, log } = group.replica;
    const counter = counterOf(foundIn(log.rows.get(ADDRESS)));
    const view = {
      ...logViewOf(group.replica),
      term,
      leads,
      serves: role === "leading",
      committed: log.commitIndex,
      seats: log.config,
      counter,
    };
    const name = fingerprintOf(view);
    if (!this.#running.has(name)) this.#running.set(name, view);
    return this.#running.get(name);
  }
}
