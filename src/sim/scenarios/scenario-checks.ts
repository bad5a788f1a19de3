/** Implements the scenario commands that print, check or wait for state: `owners`, `disk`, `check` and `until`. */

import { SET_ASIDE_KEYS } from "../../core/extensions/forgetting/set-aside.ts";
import { bucketNamed } from "../../core/dynamo/membership/buckets.ts";
import { dormantMembers } from "../../core/dynamo/membership/dormant-entries.ts";
import { isGone } from "../../core/dynamo/membership/membership.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import {
  hintAddress,
  parseHintAddress,
  partitionOf,
  positionOf,
  recordAddress,
} from "../../core/dynamo/ring/address.ts";
import { tokenCounts, ringOf } from "../../core/dynamo/ring/ring.ts";
import { setsOnDisk } from "../checkers/put-copies.ts";
import { unrestIn } from "../partitions/groups-at-rest.ts";
import { formatBucket, formatPlainValue, formatSet } from "../transcript.ts";
import type { Simulator } from "../world/simulator.ts";
import { type ScenarioClients, WAIT_MS_MAX } from "./scenario-clients.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";
import type { ScenarioTables } from "./scenario-tables.ts";
import type { ScenarioTranscript } from "./scenario-transcript.ts";
import { ScenarioError, duration } from "./scenario-words.ts";

const UNTIL_MS_MAX: Millis = 10_000;

export class ScenarioChecks {
  /** The metrics of the last `load` command. */
  load: Readonly<Record<string, number>> = {};
  readonly #cluster: ScenarioCluster;
  readonly #clients: ScenarioClients;
  readonly #tables: ScenarioTables;
  readonly #world: Simulator;
  readonly #transcript: ScenarioTranscript;

  constructor(cluster: ScenarioCluster, clients: ScenarioClients, tables: ScenarioTables) {
    this.#tables = tables;
    this.#cluster = cluster;
    this.#clients = clients;
    this.#world = cluster.simulator;
    this.#transcript = cluster.transcript;
  }

  showOwners(key: Key): void {
    const { owners, counted, fallbacks } = this.#list(key);
    this.#transcript.add(`owners ${owners}; counted ${counted}; fallbacks ${fallbacks}`);
  }

  showDisks(key: Key): void {
    for (const [name, node] of this.#cluster.nodes) {
      if (this.#world.stateOf(node) === "wiped") continue;
      const record = this.#recordOf(node, key);
      const parts = record === undefined ? [] : [formatSet(record, this.#transcript.names)];
      const disk = this.#world.diskOf(node);
      for (const address of this.#hintsOf(node, key))
        parts.push(
          `hint for ${this.#world.nameOf(parseHintAddress(address).target)} ` +
            `${formatSet(disk.get("hints", address)!.set, this.#transcript.names)}`,
        );
      this.#transcript.add(`${name}: ${parts.join("; ") || "nothing"}`);
    }
  }

  check(words: readonly string[]): void {
    if (words.join(" ") === "lost nothing") return this.#cluster.convergence.checkNothingLost();
    const mismatch = this.#mismatch(words);
    if (mismatch !== undefined) throw new Error(mismatch);
  }

  /** Stops at the first step after which the check holds, so that the next command strikes at exactly that moment. */
  runUntil(words: readonly string[], withinMs = UNTIL_MS_MAX): void {
    const deadline = this.#world.now + withinMs;
    for (let mismatch = this.#mismatch(words); mismatch !== undefined; mismatch = this.#mismatch(words))
      if (this.#world.now > deadline || !this.#world.step()) throw new Error(`after ${withinMs} ms, ${mismatch}`);
  }

  /** Returns undefined if the comparison holds. */
  #mismatch(words: readonly string[]): string | undefined {
    const at = words.findIndex((word) => word === "=" || word === ">=" || word === "<=");
    if (at < 0) throw new ScenarioError('check needs a comparison with =, >= or <=, or the words "lost nothing"');
    const subject = words.slice(0, at);
    const expected = words.slice(at + 1).join(" ");
    const actual = this.#look(subject);
    const so =
      words[at] === ">="
        ? Number(actual) >= Number(expected)
        : words[at] === "<="
          ? Number(actual) <= Number(expected)
          : typeof actual === "object"
            ? sameValues(actual, expected.split(","))
            : String(actual) === expected;
    return so ? undefined : `the actual value is ${typeof actual === "object" ? actual.join(", ") : actual}`;
  }

  /** Evaluates the subject of a check to a word, a number, or the values of siblings. */
  #look([subject = "", ...rest]: readonly string[]): string | number | readonly string[] {
    if (subject === "owners" || subject === "counted" || subject === "joining" || subject === "fallbacks")
      return this.#list(rest[0] as Key)[subject];
    if (subject === "verdicts") return this.#cluster.notes.get("dormant") ?? 0;
    if (subject === "handed-on") return this.#cluster.notes.get(subject) ?? 0;
    if (subject === "unfinished") return unrestIn(this.#world) ?? "nothing";
    if (subject === "usage") return this.#cluster.access!.quotas.unsettled() ?? "exact";
    if (subject === "load") return this.load[rest[0] ?? ""] ?? "nothing";
    if (subject === "links-lost") return this.#cluster.traffic.linksLost;
    if (subject === "copies") return this.#copies(rest[0] as Key, rest[1] ?? "");
    const node = this.#cluster.node(subject);
    const ofTables = this.#tables.look(node, rest);
    if (ofTables !== undefined) return ofTables;
    const [what, word, ...more] = rest;
    const key = word as Key;
    const view = this.#world.inspect(node)?.view;
    switch (what) {
      case "get":
        return valuesOf(this.#clients.get(node, key, more));
      case "disk":
        return valuesOf(this.#recordOf(node, key));
      case "set-aside":
        return [...this.#world.diskOf(node).all("records")].filter(([at]) => at.includes(SET_ASIDE_KEYS)).length;
      case "lags": {
        const [own, other] = [node, this.#cluster.node(word)].map((one) => this.#world.diskOf(one).meta?.fence?.synced);
        return (own ?? 0) < (other ?? 0) ? "yes" : "no";
      }
      case "siblings":
        return this.#recordOf(node, key)?.siblings.length ?? 0;
      case "entries":
        return this.#recordOf(node, key)?.clock.length ?? 0;
      case "heard":
        return this.#cluster.heard.flatMap((one) => (one.node === node ? [one.text] : [])).join(" ") || "nothing";
      case "follows": {
        const followed = this.#clients.followed.get(node);
        if (followed === undefined) throw new ScenarioError(`${subject} is not following any keys`);
        return word === undefined ? followed.state : valuesOf(followed.records.get(key));
      }
      case "answer":
        return this.#clients.answerAt(node);
      case "stored":
        return this.#cluster.access!.quotas.storedBy(node);
      case "standing": {
        const standing = this.#world.standingOf(node);
        return standing?.type === "refused" ? standing.why : (standing?.type ?? "none");
      }
      case "scopes": {
        const standing = this.#world.standingOf(node);
        return (standing?.type === "admitted" && standing.scopes.join()) || "nothing";
      }
      case "bucket": {
        const entry = bucketNamed(view?.buckets ?? [], word ?? "");
        return entry === undefined ? "nothing" : formatBucket(entry.properties);
      }
      case "hints":
        return word === undefined ? this.#world.diskOf(node).count("hints") : this.#hintsOf(node, key).length;
      case "past":
        return this.#past(node, key, duration(more[0]));
      case "tokens":
        return view === undefined ? 0 : (tokenCounts(view).get(node) ?? 0);
      case "members":
        return view?.members.filter((member) => !isGone(member)).length ?? 0;
      case "dormant":
        return view === undefined
          ? "nobody"
          : dormantMembers(view)
              .map((one) => this.#world.nameOf(one.node))
              .sort()
              .join(" ") || "nobody";
      case "phase":
        return this.#world.inspect(node)?.phase ?? "down";
      case "sent":
      case "received":
        return this.#cluster.traffic.kibOf(node, what);
      case "links":
        return this.#world.network.linksOf(node);
      case "link":
        return this.#world.network.isLinked(node, this.#cluster.node(word)) ? "yes" : "no";
      case "down": {
        const up = this.#world.inspect(node)?.peers.filter(({ reachability }) => reachability === "up") ?? [];
        const isDown = (id: NodeId): boolean => id !== node && !up.some((peer) => peer.node === id);
        const down = view?.members.filter((member) => !isGone(member) && isDown(member.node)) ?? [];
        return down.map((member) => this.#world.nameOf(member.node)).join(" ") || "nobody";
      }
      case "waits": {
        const waitsFor = this.#world.inspect(node)?.waitsFor ?? [];
        return waitsFor.map((one) => this.#world.nameOf(one.node)).join(" ") || "nobody";
      }
      case "kept-by": {
        const blockedBy = this.#world.inspect(node)?.reaping.blockedBy ?? [];
        return blockedBy.map((one) => this.#world.nameOf(one.node)).join(" ") || "nobody";
      }
      case "share":
        return Math.round((this.#world.inspect(node)?.background.share ?? 0) * 100);
      case "slow": {
        const peer = this.#cluster.node(word);
        return this.#world.inspect(node)?.peers.some((one) => one.node === peer && one.slow) === true ? "yes" : "no";
      }
      case "hidden": {
        const member = this.#cluster.node(word);
        return view?.members.some((one) => one.node === member && one.hidden) === true ? "yes" : "no";
      }
      default:
        throw new ScenarioError(`unknown property in a check of ${subject}`);
    }
  }

  #list(key: Key): Record<"owners" | "counted" | "joining" | "fallbacks", string> {
    const { view } = this.#cluster;
    const list = ringOf(view).listOf(key);
    const named = (nodes: readonly NodeId[]): string => nodes.map((node) => this.#world.nameOf(node)).join(" ") || "-";
    return {
      owners: named(list.owners),
      counted: named(list.counted),
      joining: named(list.joining),
      fallbacks: named(list.fallbacks),
    };
  }

  /** How much a point-in-time read covers, as the node reports it. */
  #past(node: NodeId, key: Key, at: Millis): string {
    const world = this.#world;
    const { w, partitions } = world.viewOf(node)!.parameters;
    const moment = world.wallAt(node) - Math.floor(world.now - this.#transcript.startsAt - at);
    const wanted = { stores: ["hints", "records", "history"], prefix: "carts/", w: undefined } as const;
    let told: string | undefined;
    const request = world.gather(
      node,
      { ...wanted, partition: partitionOf(positionOf(key), partitions), moment, timeoutMs: WAIT_MS_MAX },
      (what) => {
        if (what?.outcome === "page") world.after(0, () => world.gatherMore(node, request));
        else if (what?.outcome !== "done") told = "nothing";
        else told = what.part.coversW <= w ? "complete" : `${what.part.coversW} of ${w}`;
      },
    );
    const until = world.now + 2 * WAIT_MS_MAX;
    while (told === undefined && world.now < until && world.step());
    return told ?? "nothing";
  }

  #copies(key: Key, value: string): number {
    return [...this.#cluster.nodes.values()].filter(
      (node) =>
        this.#world.stateOf(node) !== "wiped" &&
        setsOnDisk(this.#world.diskOf(node), key).some((set) => valuesOf(set).includes(value)),
    ).length;
  }

  #recordOf(node: NodeId, key: Key): DvvSet | undefined {
    return this.#world.diskOf(node).get("records", recordAddress(key, positionOf(key)))?.set;
  }

  #hintsOf(node: NodeId, key: Key): string[] {
    const lowest = hintAddress(key, positionOf(key), "" as NodeId);
    return [...this.#world.diskOf(node).addresses("hints", lowest, `${lowest}g`)];
  }
}

/** The values of the siblings, or "nothing". */
function valuesOf(set: DvvSet | undefined): readonly string[] {
  const values = (set?.siblings ?? []).map((sibling) => formatPlainValue(sibling.value));
  return values.length === 0 ? ["nothing"] : values;
}

function sameValues(actual: readonly string[], expected: readonly string[]): boolean {
  const sorted = (values: readonly string[]): string =>
    values
      .map((value) => value.trim())
      .sort()
      .join("\n");
  return sorted(actual) === sorted(expected);
}
