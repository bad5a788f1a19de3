/**
 * Implements the table commands of a scenario: requests such as `a update tickets/hamlet by=ada if by=nobody`,
 * recoveries, and checks of the consensus group.
 */

import { Prng } from "../../base/prng.ts";
import { operationPrefix, personIn } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { TYPED, tablePrefix } from "../../core/tables/rows/address.ts";
import { DISK_PREFIX } from "../../core/tables/raft/table-disk.ts";
import type {
  Item,
  ItemWrite,
  Json,
  KeyType,
  LeftItem,
  RecoveryPlan,
  TableSettings,
} from "../../core/tables/table-request.ts";
import type { Reply, Request } from "../tables/table-requests.ts";
import { formatItem, formatSeats, formatTableResult, outcomeOf } from "../tables/table-transcript.ts";
import { replyOf } from "../tables/typed-replies.ts";
import { askOf } from "../tables/typed-requests.ts";
import { StreamConsumer, errorIn } from "../tables/typed-stream-consumer.ts";
import { isTyped, plainItem } from "../tables/typed-values.ts";
import { WALL_START } from "../world/host.ts";
import type { DiskPicture } from "../world/virtual-storage.ts";
import { ScenarioBackups } from "./scenario-backups.ts";
import type { ScenarioClients } from "./scenario-clients.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";
import { indexesIn, requestFor } from "./scenario-indexes.ts";
import { ScenarioFeeds, lookAtPartitions, partitionSettings } from "./scenario-partitions.ts";
import { ScenarioError, duration, numbersOf } from "./scenario-words.ts";

const TIMEOUT_MS = 10_000;
const LARGE_CHARACTERS = 200_000;
const OPTION = /^(op=.*|times=.*|timeout=.*|version=.*|later|eventual)$/;

export class ScenarioTables {
  readonly #cluster: ScenarioCluster;
  readonly #clients: ScenarioClients;
  readonly #settings = new Map<string, TableSettings>();
  /** The ids of writes that the script names by `op=`. */
  readonly #operations = new Map<string, { readonly operation: string; readonly since: number }>();
  readonly #pictures = new Map<NodeId, DiskPicture>();
  /** The last answer of each node. */
  readonly #results = new Map<NodeId, Reply | undefined>();
  /** The version that each of the script's writes has returned. */
  readonly #versions: number[] = [];
  readonly #backups = new ScenarioBackups();
  readonly #feeds = new ScenarioFeeds();
  readonly #consumers = new Map<string, StreamConsumer>();
  readonly #prng = Prng.fromNumber(2);
  #plan: RecoveryPlan | undefined;
  /** The last log index of group 0 that a reply has named. */
  #committed = 0;
  /** The cursor of the last page. */
  #next: string | undefined;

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
    } else if (verb === "export" || (verb === "restore" && this.#isItem(path))) {
      this.#backups.run([verb, path, ...rest], {
        send: (request) => this.#sendRequest(this.#cluster.node(name), request),
        operation: () => this.#operationFor([]),
      });
    } else if (!this.#isItem(path)) return false;
    else if (verb === "get") this.#get(this.#cluster.node(name), path, rest);
    else if (verb === "put" || verb === "update" || verb === "delete" || verb === "batch") {
      const times = numbersOf(rest).get("times") ?? 1;
      for (let i = 1; i <= times; i++) {
        this.#cluster.transcript.quiet = i < times;
        this.#write(this.#cluster.node(name), verb, path.replace("#", String(i)), rest);
        this.#versions.push(Number(this.look(this.#cluster.node(name), ["version"])));
      }
    } else {
      const command = { table: path, settings: this.#settings.get(path)!, words: rest, next: this.#next };
      const request = requestFor(verb, { ...command, operation: () => this.#operationFor(rest) });
      if (request === undefined) return false;
      this.#sendRequest(this.#cluster.node(name), request, rest, verb !== "fill" && verb !== "drop");
    }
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
      case "log-replicas":
        return view?.logReplicas.map(nameOf).join(" ") || "nobody";
      case "log-entries": {
        const log = simulator.tablesOf(node)?.group?.replica.log;
        return log === undefined ? 0 : log.last.index - log.base.index;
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
      case "page": {
        if (last?.outcome !== "read") return outcomeOf(last);
        return last.items.map(({ text }) => (JSON.parse(text!) as { id: string }).id).join(" ") || "nothing";
      }
      case "exported":
        return this.#backups.exported(word);
      case "changes":
        return this.#feeds.read(word, (request) => this.#sendRequest(node, request));
      case "stream":
        return this.#readStream(node, word);
      case "served-by":
        return last !== undefined && "report" in last ? nameOf(last.report.by) : "nobody";
      case "tables": {
        const result = this.#sendRequest(node, { kind: "tables", isEventual: word === "eventual" });
        if (result?.outcome !== "tables") return outcomeOf(result);
        return result.tables.map(({ name, typed }) => (typed ? TYPED : "") + name).join(" ") || "nothing";
      }
      case "staged": {
        const keys = [...simulator.diskOf(node).tables.keys()].filter((key) => key.includes("/0/page/"));
        return keys.length - (simulator.tablesOf(node)?.group?.replica.log.saved.pages ?? 0);
      }
      case "rows":
        return (
          simulator
            .tablesOf(node)
            ?.group?.replica.log.rows.all()
            .filter(([address]) => address.startsWith(tablePrefix(word))).length ?? 0
        );
      case "left-behind": {
        const result = this.#sendRequest(node, { kind: "left-behind" }, [], false);
        if (result?.outcome !== "read") return outcomeOf(result);
        const items = result.items.map(({ text }) => JSON.parse(text!) as LeftItem);
        return items.map(({ item }) => (item === null ? "deleted" : formatItem(item))).join(", ") || "nothing";
      }
      default:
        return lookAtPartitions(simulator, node, what, word);
    }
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

  /** Restarts the node with this value of the option `tableLogOnly`. */
  setLogOnly(node: NodeId, tableLogOnly: boolean): void {
    const { simulator } = this.#cluster;
    simulator.close(node);
    simulator.reconfigure(node, { ...simulator.configOf(node), tableLogOnly });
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

  /** The records since the last such check, or the name of the error. */
  #readStream(node: NodeId, table: string): string {
    const consumer = this.#consumers.get(table) ?? new StreamConsumer(table);
    this.#consumers.set(table, consumer);
    for (;;) {
      this.#cluster.transcript.quiet = true;
      const result = this.#sendRequest(node, consumer.next(100));
      this.#cluster.transcript.quiet = false;
      const reply = consumer.onResult(result);
      if (reply === undefined) return outcomeOf(result);
      const events = reply.Records?.map(
        ({ eventName, dynamodb }) => `${eventName} ${plainItem(dynamodb.Keys)["id"] as string}`,
      );
      const told = errorIn(reply) ?? events?.join(", ");
      if (told !== undefined) return told || "nothing";
    }
  }

  #isItem(path: string): boolean {
    return this.#settings.has(path.split("/")[0]!);
  }

  #define(node: NodeId, table: string, words: readonly string[]): void {
    const {
      partition = "id",
      expires,
      type,
      partitions,
      units,
      burst = "1",
    } = Object.fromEntries(words.map((word) => word.split("=") as [string, string]));
    const indexes = indexesIn(words);
    const hasIndexes = Object.keys(indexes).length > 0;
    const capacity = units && { reads: Number(units), writes: Number(units), burstSeconds: Number(burst) };
    const settings = {
      partition,
      expires,
      ...(capacity && { capacity }),
      partitionType: type as KeyType | undefined,
      ...(hasIndexes && { indexes }),
      ...(partitions !== undefined && { partitions: partitionSettings(partitions) }),
    };
    this.#cluster.hasPartitions ||= partitions !== undefined;
    this.#settings.set(table, settings);
    const stream = words.includes("stream") && { hasStream: true };
    this.#sendRequest(node, { kind: "define", table, settings, ...stream, operation: this.#prng.hex(16) }, words);
  }

  #keyOf(path: string): { readonly table: string; readonly key: Item } {
    const [table = "", id = ""] = path.split("/");
    const settings = this.#settings.get(table);
    if (settings === undefined) throw new ScenarioError(`there is no table ${table}`);
    return { table, key: { [settings.partition]: id.startsWith("n:") ? Number(id.slice(2)) : id } };
  }

  #get(node: NodeId, path: string, words: readonly string[]): Reply | undefined {
    return this.#sendRequest(
      node,
      { kind: "get", keys: [this.#keyOf(path)], isEventual: words.includes("eventual") },
      words,
    );
  }

  /** Formats the attributes of the item that was read, omitting its key and expiry. */
  #attributesIn(path: string, result: Reply | undefined): string {
    if (result?.outcome !== "read") return outcomeOf(result);
    const { text } = result.items[0]!;
    if (text === undefined) return "nothing";
    const { partition, expires } = this.#settings.get(this.#keyOf(path).table)!;
    const entries = Object.entries(JSON.parse(text) as Item);
    return formatItem(
      Object.fromEntries(entries.filter(([name]) => name !== partition && name !== (expires ?? "ttl"))),
    );
  }

  #write(node: NodeId, verb: "put" | "update" | "delete" | "batch", path: string, all: readonly string[]): void {
    const words = all.filter((word) => !OPTION.test(word));
    const at = words.includes("if") ? words.indexOf("if") : words.length;
    const [set, add]: [Record<string, Json>, Record<string, number>] = [{}, {}];
    for (const word of words.slice(0, at)) {
      const [, name, sign, value = ""] = /^([\w.]+)([=+])(.+)$/.exec(word) ?? [];
      if (name === undefined)
        throw new ScenarioError(`expected an attribute such as by=ada or sold+1, but got ${word}`);
      if (sign === "+") add[name] = Number(value);
      else set[name] = this.#valueOf(value, isTyped(path));
    }
    const tests = words.slice(at + 1).map((word) => {
      const [attribute = "", value = ""] = word.split("=");
      return value === "nobody" ? { attribute, exists: false } : { attribute, is: this.#valueOf(value) };
    });
    const earlier = numbersOf(all).get("version");
    const pinned = earlier !== undefined && { version: this.#versions[earlier - 1] };
    const writes = path.split(",").map((id): ItemWrite => {
      const { table, key } = this.#keyOf(id.includes("/") ? id : `${path.split("/")[0]}/${id}`);
      const what = verb === "put" ? { item: { ...key, ...set } } : { item: key, change: { set, add } };
      return { table, kind: verb === "batch" ? "update" : verb, ...what, condition: tests, ...pinned };
    });
    this.#sendRequest(node, { kind: verb === "batch" ? verb : "write", writes, ...this.#operationFor(all, node) }, all);
  }

  #operationFor(words: readonly string[], by = ""): { readonly operation: string; readonly since: number } {
    const name = words.find((word) => word.startsWith("op="));
    const prefix = operationPrefix(personIn(by) ?? "");
    const fresh = () => ({ operation: prefix + this.#prng.hex(16).slice(prefix.length), since: this.#committed });
    const operation = this.#operations.get(name ?? "") ?? fresh();
    if (name !== undefined) this.#operations.set(name, operation);
    return operation;
  }

  #valueOf(word: string, isInSeconds = false): Json {
    if (word === "large") return "x".repeat(LARGE_CHARACTERS);
    if (word.startsWith("kib:")) return "x".repeat(1_024 * Number(word.slice(4)));
    if (word.startsWith("{")) return JSON.parse(word) as Json;
    if (word.startsWith("in:")) {
      const at = WALL_START + Math.floor(this.#cluster.simulator.now) + duration(word.slice(3));
      return isInSeconds ? Math.ceil(at / 1_000) : at;
    }
    return /^\d+$/.test(word) ? Number(word) : word;
  }

  /** Sends a request and returns its result; undefined if there is no reply or the request has the option `later`. */
  #sendRequest(node: NodeId, request: Request, words: readonly string[] = [], showsItems = true): Reply | undefined {
    const { simulator } = this.#cluster;
    const timeout = words.find((word) => word.startsWith("timeout="))?.slice("timeout=".length);
    const timeoutMs = timeout === undefined ? TIMEOUT_MS : timeout === "default" ? undefined : duration(timeout);
    this.#results.delete(node);
    this.#clients.awaitAnswer(node, words.includes("later"), (answer) =>
      simulator.table(node, askOf(request, this.#committed), timeoutMs, (given) => {
        const result = given && replyOf(request, given);
        if (result?.outcome === "read") this.#next = result.next;
        this.#results.set(node, result);
        if (result !== undefined && "report" in result && result.report.group === undefined)
          this.#committed = result.report.index;
        if (result?.outcome === "failed" && result.failure.code === "forgotten") this.#committed = result.failure.index;
        const shown = !showsItems && result !== undefined && "items" in result ? { ...result, items: [] } : result;
        answer(
          outcomeOf(result),
          formatTableResult(shown, (each) => simulator.nameOf(each)),
        );
      }),
    );
    return this.#results.get(node);
  }
}
