/**
 * Implements the table commands of a scenario: requests such as `a update tickets/hamlet by=ada if by=nobody`,
 * recoveries, and checks of the consensus group.
 */

import { Prng } from "../../base/prng.ts";
import type { NodeId } from "../../core/protocol/identifiers.ts";
import { DISK_PREFIX } from "../../core/tables/table-disk.ts";
import type {
  Item,
  ItemWrite,
  Json,
  KeyType,
  LeftItem,
  RecoveryPlan,
  TableAsk,
  TableResult,
  TableSettings,
} from "../../core/tables/table-request.ts";
import { formatItem, formatSeats, formatTableResult, outcomeOf } from "../tables/table-transcript.ts";
import { WALL_START } from "../world/host.ts";
import type { DiskPicture } from "../world/virtual-storage.ts";
import type { ScenarioClients } from "./scenario-clients.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";
import { ScenarioError, duration, numbersOf } from "./scenario-words.ts";

const TIMEOUT_MS = 10_000;
const LARGE_CHARACTERS = 200_000;
const OPTION = /^(op=.*|times=.*|later|eventual)$/;

export class ScenarioTables {
  readonly #cluster: ScenarioCluster;
  readonly #clients: ScenarioClients;
  readonly #settings = new Map<string, TableSettings>();
  /** The ids of writes that the script names by `op=`. */
  readonly #operations = new Map<string, { readonly operation: string; readonly since: number }>();
  readonly #pictures = new Map<NodeId, DiskPicture>();
  /** The last answer of each node. */
  readonly #results = new Map<NodeId, TableResult | undefined>();
  readonly #prng = Prng.fromNumber(2);
  #plan: RecoveryPlan | undefined;
  /** The log index reported by the last reply. */
  #committed = 0;

  constructor(cluster: ScenarioCluster, clients: ScenarioClients) {
    this.#cluster = cluster;
    this.#clients = clients;
  }

  /** Runs a table request. Returns false if the request is not about tables. */
  request(name: string, [verb = "", path = "", ...rest]: readonly string[]): boolean {
    if (verb === "table") this.#define(this.#cluster.node(name), path, rest);
    else if (verb === "plan") {
      const result = this.#sendRequest(this.#cluster.node(name), { kind: "plan-recovery" });
      this.#plan = result?.outcome === "plan" ? result.plan : undefined;
    } else if (verb === "recover") {
      if (this.#plan === undefined) throw new ScenarioError("there is no recovery plan yet");
      this.#sendRequest(this.#cluster.node(name), { kind: "recover", plan: this.#plan });
    } else if (!this.#isItem(path)) return false;
    else if (verb === "get") this.#get(this.#cluster.node(name), path, rest);
    else if (verb === "put" || verb === "update" || verb === "delete") {
      const times = numbersOf(rest).get("times") ?? 1;
      for (let i = 1; i <= times; i++) {
        this.#cluster.transcript.quiet = i < times;
        this.#write(this.#cluster.node(name), verb, path.replace("#", String(i)), rest);
      }
    } else return false;
    return true;
  }

  /** Evaluates the subject of a check; undefined if the check is not about tables. */
  look(node: NodeId, [what, word = "", ...rest]: readonly string[]): string | number | undefined {
    const { simulator } = this.#cluster;
    const nameOf = (each: NodeId): string => simulator.nameOf(each);
    const view = simulator.inspect(node)?.tables;
    const last = this.#results.get(node);
    switch (what) {
      case "get":
        return this.#isItem(word) ? this.#attributesIn(word, this.#get(node, word, rest)) : undefined;
      case "seats": {
        const { now = [], old } = simulator.tablesOf(node)?.group?.replica.knownSeats ?? {};
        return (old === undefined ? "" : `${formatSeats(old, nameOf)} to `) + formatSeats(now, nameOf);
      }
      case "leader":
        return view?.leader === undefined ? "nobody" : nameOf(view.leader);
      case "role":
        return view?.isDoubtful === true ? "doubtful" : (view?.role ?? "nothing");
      case "era":
        return Number.parseInt(view?.era ?? "0");
      case "term":
        return simulator.tablesOf(node)?.group?.replica.term ?? 0;
      case "committed":
        return view?.committed ?? 0;
      case "asleep":
        return view?.isAsleep === true ? "yes" : "no";
      case "version":
        return last !== undefined && "items" in last ? (last.items[0]?.version ?? 0) : 0;
      case "left-behind": {
        const result = this.#sendRequest(node, { kind: "left-behind" }, [], false);
        if (result?.outcome !== "read") return outcomeOf(result);
        const items = result.items.map(({ text }) => JSON.parse(text!) as LeftItem);
        return items.map(({ item }) => (item === null ? "deleted" : formatItem(item))).join(", ") || "nothing";
      }
      default:
        return undefined;
    }
  }

  awaitRole(node: NodeId, role: string): void {
    const { simulator } = this.#cluster;
    const until = simulator.now + TIMEOUT_MS;
    while (this.look(node, ["role"]) !== role)
      if (simulator.now > until || !simulator.step())
        throw new Error(`the node did not become ${role} within ${TIMEOUT_MS} ms`);
  }

  keepPicture(node: NodeId): void {
    this.#pictures.set(node, this.#cluster.simulator.diskOf(node).picture());
  }

  restore(node: NodeId): void {
    const picture = this.#pictures.get(node);
    if (picture === undefined) throw new ScenarioError("there is no backup of this node");
    this.#cluster.simulator.crash(node);
    this.#cluster.simulator.diskOf(node).goBackTo(picture);
    this.#cluster.onOldDisk(node);
  }

  /** Restarts the node with this value of the option `tableVotes`. */
  setVotes(node: NodeId, tableVotes: string | undefined): void {
    const { simulator } = this.#cluster;
    if (tableVotes !== "servers" && tableVotes !== "shared")
      throw new ScenarioError('tableVotes must be "servers" or "shared"');
    simulator.close(node);
    simulator.reconfigure(node, { ...simulator.configOf(node), tableVotes });
    simulator.restart(node);
  }

  resign(node: NodeId): void {
    this.#sendRequest(node, { kind: "resign" });
    this.#cluster.simulator.closeInOrder(node);
  }

  damage(node: NodeId, key = ""): void {
    const disk = this.#cluster.simulator.diskOf(node);
    if (!disk.tables.has(DISK_PREFIX + key)) throw new ScenarioError(`the tables have no row ${key} on this disk`);
    this.#cluster.simulator.crash(node);
    disk.damageTable(DISK_PREFIX + key);
  }

  #isItem(path: string): boolean {
    return this.#settings.has(path.split("/")[0]!);
  }

  #define(node: NodeId, table: string, words: readonly string[]): void {
    const {
      partition = "id",
      expires,
      type,
    } = Object.fromEntries(words.map((word) => word.split("=") as [string, string]));
    const settings = { partition, expires, partitionType: type as KeyType | undefined };
    this.#settings.set(table, settings);
    this.#sendRequest(node, { kind: "define", table, settings, operation: this.#prng.hex(16) }, words);
  }

  #keyOf(path: string): { readonly table: string; readonly key: Item } {
    const [table = "", id = ""] = path.split("/");
    return { table, key: { [this.#settings.get(table)!.partition]: id.startsWith("n:") ? Number(id.slice(2)) : id } };
  }

  #get(node: NodeId, path: string, words: readonly string[]): TableResult | undefined {
    return this.#sendRequest(
      node,
      { kind: "get", keys: [this.#keyOf(path)], isEventual: words.includes("eventual") },
      words,
    );
  }

  /** Formats the attributes of the item that was read, omitting its key and expiry. */
  #attributesIn(path: string, result: TableResult | undefined): string {
    if (result?.outcome !== "read") return outcomeOf(result);
    const { text } = result.items[0]!;
    if (text === undefined) return "nothing";
    const { partition, expires } = this.#settings.get(this.#keyOf(path).table)!;
    const entries = Object.entries(JSON.parse(text) as Item);
    return formatItem(Object.fromEntries(entries.filter(([name]) => name !== partition && name !== expires)));
  }

  #write(node: NodeId, kind: ItemWrite["kind"], path: string, all: readonly string[]): void {
    const words = all.filter((word) => !OPTION.test(word));
    const at = words.includes("if") ? words.indexOf("if") : words.length;
    const [set, add]: [Record<string, Json>, Record<string, number>] = [{}, {}];
    for (const word of words.slice(0, at)) {
      const [, name, sign, value = ""] = /^([\w.]+)([=+])(.+)$/.exec(word) ?? [];
      if (name === undefined)
        throw new ScenarioError(`expected an attribute such as by=ada or sold+1, but got ${word}`);
      if (sign === "+") add[name] = Number(value);
      else set[name] = this.#valueOf(value);
    }
    const tests = words.slice(at + 1).map((word) => {
      const [attribute = "", value = ""] = word.split("=");
      return value === "nobody" ? { attribute, exists: false } : { attribute, is: this.#valueOf(value) };
    });
    const { table, key } = this.#keyOf(path);
    const what = kind === "put" ? { item: { ...key, ...set } } : { item: key, change: { set, add } };
    const name = all.find((word) => word.startsWith("op="));
    const operation = this.#operations.get(name ?? "") ?? { operation: this.#prng.hex(16), since: this.#committed };
    if (name !== undefined) this.#operations.set(name, operation);
    this.#sendRequest(node, { kind: "write", writes: [{ table, kind, ...what, condition: tests }], ...operation }, all);
  }

  #valueOf(word: string): Json {
    if (word === "large") return "x".repeat(LARGE_CHARACTERS);
    if (word.startsWith("{")) return JSON.parse(word) as Json;
    if (word.startsWith("in:")) return WALL_START + Math.floor(this.#cluster.simulator.now) + duration(word.slice(3));
    return /^\d+$/.test(word) ? Number(word) : word;
  }

  /** Sends a request and returns its result; undefined if there is no reply or the request has the option `later`. */
  #sendRequest(node: NodeId, ask: TableAsk, words: readonly string[] = [], showsItems = true): TableResult | undefined {
    const { simulator } = this.#cluster;
    this.#results.delete(node);
    this.#clients.awaitAnswer(node, words.includes("later"), (answer) =>
      simulator.table(node, ask, TIMEOUT_MS, (result) => {
        this.#results.set(node, result);
        if (result !== undefined && "report" in result) this.#committed = result.report.index;
        const shown = !showsItems && result?.outcome === "read" ? { ...result, items: [] } : result;
        answer(
          outcomeOf(result),
          formatTableResult(shown, (each) => simulator.nameOf(each)),
        );
      }),
    );
    return this.#results.get(node);
  }
}
