/**
 * Runs scenarios: short scripts for simulated nodes, each with its transcript. `README.md` explains the language.
 *
 * The checkers run as in any simulation. A broken invariant or a failed `check` ends the scenario, so a wrong
 * transcript cannot be accepted by mistake.
 */

import type { Write } from "../../core/dynamo/protocol/effect.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { parseOptions } from "../option-words.ts";
import { runAnySeed } from "../any-seed.ts";
import type { StorageProfile } from "../world/virtual-storage.ts";
import { ScenarioChecks } from "./scenario-checks.ts";
import { ScenarioClients } from "./scenario-clients.ts";
import { ScenarioCluster } from "./scenario-cluster.ts";
import { ScenarioGuests } from "./scenario-guests.ts";
import { runLoad } from "./scenario-load.ts";
import { ScenarioTables } from "./scenario-tables.ts";
import { OUTPUT } from "./scenario-transcript.ts";
import { ScenarioError, duration, factor, kindOf, signedDuration } from "./scenario-words.ts";

const LINES_IN_FAILURE = 40;

/**
 * Thrown when a check fails, the cluster does not settle, or an invariant breaks (the violation is then the `cause`).
 * The message contains the end of the transcript.
 */
export class ScenarioFailure extends Error {
  override readonly name = "ScenarioFailure";
}

/**
 * Runs a script and returns it with the output of each command indented below the command. Indented lines in the input
 * are an earlier transcript and are replaced. The same script always gives the same result.
 */
export function runScenario(script: string): string {
  const lines = script.trimEnd().split("\n");
  const seed = lines.find((line) => line.startsWith("seed "));
  if (seed !== undefined) {
    const remarks = lines.filter((line) => line.startsWith("#"));
    return [...remarks, seed, ...replaySeed(seed), ""].join("\n");
  }
  const scenario = new Scenario();
  lines.forEach((line, i) => {
    if (line.startsWith(OUTPUT)) return;
    try {
      scenario.command(line.trimEnd());
    } catch (error) {
      const what = error instanceof Error ? error.message : String(error);
      if (error instanceof ScenarioError) throw new ScenarioError(`line ${i + 1}: ${what}`);
      const end = scenario.text.split("\n").slice(-LINES_IN_FAILURE).join("\n");
      throw new ScenarioFailure(`line ${i + 1}, ${line}: ${what}\n${end}`, { cause: error });
    }
  });
  return scenario.text;
}

/** Runs a seed that once failed, reduced by `npm run sim -- --shrink`. It must pass. */
function replaySeed(line: string): readonly string[] {
  const [, number, ...words] = line.split(/\s+/);
  const seed = Number(number);
  const options = parseOptions(words);
  if (options === undefined) throw new ScenarioError(`seed ${seed}: invalid options "${words.join(" ")}"`);
  const { failure, shape, actions, acknowledged, transcriptHash, timeline } = runAnySeed(seed, {
    ...options,
    trace: true,
  });
  if (failure !== undefined) throw new ScenarioFailure(`seed ${seed}: ${failure.message}\n${timeline.join("\n")}`);
  const holds = `holds; ${acknowledged} puts acknowledged, transcript ${transcriptHash ?? ""}`;
  return [shape, ...actions, holds].map((told) => OUTPUT + told);
}

interface Parts {
  readonly cluster: ScenarioCluster;
  readonly clients: ScenarioClients;
  readonly tables: ScenarioTables;
  readonly guests: ScenarioGuests | undefined;
  readonly checks: ScenarioChecks;
}

class Scenario {
  readonly #lines: string[] = [];
  /** Undefined until the script has started its cluster. */
  #parts: Parts | undefined;

  get text(): string {
    return `${this.#lines.join("\n")}\n`;
  }

  command(line: string): void {
    this.#lines.push(line);
    if (line === "" || line.startsWith("#")) return;
    const [verb = "", ...rest] = line.split(/\s+/);
    if (verb === "cluster") return this.#begin(rest);
    if (this.#parts === undefined) throw new ScenarioError("there is no cluster yet");
    const { cluster, clients, tables, guests, checks } = this.#parts;
    const world = cluster.simulator;
    const commands: Readonly<Record<string, () => void>> = {
      join: () => cluster.join(rest),
      found: () => cluster.found(rest[0] ?? ""),
      meet: () => world.network.connect(cluster.node(rest[0]), cluster.node(rest[1])),
      light: () => cluster.light(rest),
      partition: () =>
        world.partition(
          rest
            .join(" ")
            .split("|")
            .map((side) => cluster.several(side.trim().split(/\s+/))),
        ),
      cut: () => world.network.cut(cluster.node(rest[0]), cluster.node(rest[1])),
      mute: () => world.mute(cluster.several(rest)),
      heal: () => world.heal(),
      hold: () => world.network.hold(cluster.node(rest[0]), cluster.node(rest[1]), kindOf(rest[2])),
      release: () => world.network.release(cluster.node(rest[0]), cluster.node(rest[1])),
      drop: () => drop(cluster, rest),
      slow: () => world.network.slow(cluster.node(rest[0]), factor(rest[1])),
      rate: () => cluster.traffic.setRate(cluster.node(rest[0]), rest.slice(1)),
      count: () => cluster.traffic.restart(),
      traffic: () => cluster.traffic.describe().forEach((told) => cluster.transcript.add(told)),
      "power-cut": () => cluster.cutPower(cluster.several(rest)),
      crash: () => cluster.several(rest).forEach((node) => world.crash(node)),
      close: () => cluster.several(rest).forEach((node) => world.closeInOrder(node)),
      backup: () => tables.keepPicture(cluster.node(rest[0])),
      restore: () => tables.restore(cluster.node(rest[0])),
      votes: () => tables.setVotes(cluster.node(rest[0]), rest[1]),
      "log-only": () => tables.setLogOnly(cluster.node(rest[0]), rest[1] !== "off"),
      resign: () => tables.resign(cluster.node(rest[0])),
      damage: () => tables.damage(cluster.node(rest[0]), rest[1]),
      loading: () => cluster.loadingMs.set(cluster.node(rest[0]), duration(rest[1])),
      sleep: () => world.sleep(cluster.node(rest[0]), duration(rest[1])),
      wall: () => world.jumpWallClock(cluster.node(rest[0]), signedDuration(rest[1])),
      restart: () => cluster.several(rest).forEach((node) => world.restart(node)),
      wipe: () => cluster.wipe(rest),
      leave: () => cluster.several(rest).forEach((node) => cluster.leave(node)),
      remove: () => cluster.remove(cluster.node(rest[0]), cluster.node(rest[2]), rest[3] === "confirmed"),
      freeze: () => world.freeze(cluster.node(rest[0]), duration(rest[1])),
      gray: () => world.network.makeGray(cluster.node(rest[0]), rest[1] === "never" ? Infinity : duration(rest[1])),
      hide: () => world.setVisibility(cluster.node(rest[0]), true, duration(rest[1])),
      unhide: () => world.setVisibility(cluster.node(rest[0]), false),
      "cut-notice": () => world.noticeCut(cluster.node(rest[0]), cluster.node(rest[1]), rest[2] !== "off"),
      fail: () => fail(cluster, rest),
      clock: () => clients.setClock(rest),
      forget: () => cluster.forget(cluster.node(rest[0]), duration(rest[1])),
      wait: () => world.runUntil(world.now + duration(rest[0])),
      until: () => checks.runUntil(rest.length === 2 ? [rest[0]!, "role", "=", rest[1]!] : rest),
      within: () => checks.runUntil(rest.slice(1), duration(rest[0])),
      settle: () => cluster.settle(),
      owners: () => checks.showOwners(rest[0] as Key),
      disk: () =>
        rest[1] === undefined
          ? checks.showDisks(rest[0] as Key)
          : world.diskOf(cluster.node(rest[0])).slow(factor(rest[1])),
      disks: () => limitDisks(cluster, rest),
      load: () => (checks.load = runLoad(cluster, rest)),
      show: () => cluster.transcript.show(rest[0]),
      check: () => checks.check(rest),
    };
    if (Object.hasOwn(commands, verb)) commands[verb]!();
    else if (guests?.request(verb, rest) !== true && !tables.request(verb, rest)) clients.request(verb, rest);
  }

  #begin(words: readonly string[]): void {
    const cluster = new ScenarioCluster(words, this.#lines);
    const clients = new ScenarioClients(cluster);
    const tables = new ScenarioTables(cluster, clients);
    const guests = cluster.access && new ScenarioGuests(cluster, clients);
    this.#parts = { cluster, clients, tables, guests, checks: new ScenarioChecks(cluster, clients, tables) };
  }
}

function limitDisks(cluster: ScenarioCluster, [rate = "", ...names]: readonly string[]): void {
  if (!/^[1-9]\d*\/s$/.test(rate)) throw new ScenarioError(`expected a rate such as 100/s, but got "${rate}"`);
  const limited = (profile: StorageProfile) => ({ ...profile, commitsPerSecond: Number.parseInt(rate) });
  if (names.length === 0) cluster.simulator.setStorageProfile(limited);
  for (const disk of cluster.several(names).map((node) => cluster.simulator.diskOf(node)))
    disk.profile = limited(disk.profile);
}

function drop(cluster: ScenarioCluster, words: readonly string[]): void {
  const [from, to, word, count = "1"] = words;
  const kind = kindOf(word);
  if (kind === undefined || !/^\d+$/.test(count))
    throw new ScenarioError("drop needs a message kind and an optional integer count: drop FROM TO KIND [COUNT]");
  cluster.simulator.network.drop(cluster.node(from), cluster.node(to), kind, Number(count));
}

function fail(cluster: ScenarioCluster, words: readonly string[]): void {
  const [name, what, count = "", ...how] = words;
  const disk = cluster.simulator.diskOf(cluster.node(name));
  if (!/^\d+$/.test(count)) throw new ScenarioError("fail needs an integer count: fail NODE reads|commits COUNT");
  if (what === "reads") return disk.failReads(Number(count));
  if (what !== "commits") throw new ScenarioError('fail needs "reads" or "commits" after the node name');
  const stores: readonly Write["store"][] = ["records", "hints", "meta", "leaves", "table"];
  const store = stores.find((one) => how.includes(one));
  disk.failCommits(Number(count), store, how.includes("applied"));
}
