/**
 * Decides the faults of a history while it runs. Each history gets only a few kinds of fault, which finds more bugs
 * than mixing all of them (Groce et al., "Swarm Testing", 2012), and outages prefer the moment after a node has acted.
 */

import type { Prng } from "../../../../src/base/prng.ts";
import type { Effect } from "./api.ts";
import { type Fault, type Mishap, isOutage } from "./plan.ts";
import { type Body, DELAY_MS, type FaultKind, type Outage, type Workload } from "./problem.ts";

export interface Adversary {
  /** No random fault happens after this time. */
  readonly untilMs: number;
  /** Undefined leaves the message alone. */
  delaysOf(id: number, from: string, to: string, nowMs: number): readonly number[] | undefined;
  losesReply(id: number, nowMs: number): boolean;
  /** A crash during the step, or an outage that begins after it. */
  strike(id: number, node: string, effects: readonly Effect[], nowMs: number): Fault | undefined;
}

/** Repeats the faults of an earlier history. */
export function scriptedAdversary(faults: readonly Fault[]): Adversary {
  const byKind = <Kind extends Mishap["kind"]>(kind: Kind) =>
    new Map(
      faults.flatMap((each) =>
        !isOutage(each) && each.kind === kind ? [[each.id, each as Extract<Mishap, { kind: Kind }>] as const] : [],
      ),
    );
  const [messages, replies, tears] = [byKind("message"), byKind("lost reply"), byKind("torn")];
  return {
    untilMs: 0,
    delaysOf: (id) => messages.get(id)?.delaysMs,
    losesReply: (id) => replies.has(id),
    strike: (id) => tears.get(id),
  };
}

/** Returns the outages that are fixed in advance, too. No cut lasts longer than `longestMs`. */
export function randomAdversary(
  random: Prng,
  nodes: readonly string[],
  workload: Workload<Body>,
  allowed: readonly FaultKind[],
  longestMs: number,
): { adversary: Adversary; outages: Outage[] } {
  const pick = <Item>(...items: Item[]): Item => random.pick(items)!;
  const kinds = new Set(random.shuffled(allowed).slice(0, pick(1, 2, 2, 3, 3, 4)));
  const times = workload.requests.map(({ atMs }) => atMs);
  const untilMs = Math.max(0, ...times) + pick(30, 30, 100, 100, 300, 300, 1_200);
  const rates = { loss: pick(0.1, 0.3, 0.5), duplicate: pick(0.1, 0.3, 0.6), delay: pick(0.1, 0.3, 0.6) };
  const slowestMs = pick(30, 30, 150, 150, 600, 2_500);
  // Some histories trouble only the messages to or from one node, which loses acknowledgements but not their causes.
  const [victim, side] = [pick(...nodes), pick("all", "all", "all", "from", "to")];
  const eagerness = pick(0.1, 0.25, 0.5);
  const slowdowns = workload.outages?.filter((each) => each.kind === "slow") ?? [];
  let { fragile } = workload;
  let strikesLeft = pick(1, 1, 2, 3, 5);

  function cut(atMs: number, near: string): Outage {
    const pairs = nodes.flatMap((a, i) => nodes.slice(i + 1).map((b) => [a, b] as const));
    const group = random.chance(0.6) ? [near] : random.shuffled(nodes).slice(0, random.between(1, nodes.length - 1));
    const across = pairs.filter(([a, b]) => group.includes(a) !== group.includes(b));
    const links = random.chance(0.7) ? across : random.shuffled(pairs).slice(0, random.between(1, pairs.length));
    return { kind: "cut", links, atMs, forMs: Math.min(longestMs, pick(15, 50, 200, 200, 600, 1_500, longestMs)) };
  }

  const adversary: Adversary = {
    untilMs,
    delaysOf(_, from, to, nowMs) {
      const aimed = slowdowns.find(
        (each) => each.from === from && each.to === to && nowMs >= each.atMs && nowMs < each.atMs + each.forMs,
      );
      if (aimed !== undefined) return aimed.delayMs === Infinity ? [] : [aimed.delayMs];
      if (nowMs > untilMs) return undefined;
      if ((side === "from" && from !== victim) || (side === "to" && to !== victim)) return undefined;
      const strikes = (kind: keyof typeof rates): boolean => kinds.has(kind) && random.chance(rates[kind]);
      const late = (): number => DELAY_MS + random.between(1, slowestMs);
      if (strikes("loss")) return [];
      if (strikes("duplicate")) return [DELAY_MS, late()];
      return strikes("delay") ? [late()] : undefined;
    },
    losesReply: (_, nowMs) => nowMs <= untilMs && kinds.has("lost reply") && random.chance(0.4),
    strike(id, node, effects, nowMs) {
      // The worst moment for a crash is between a promise and the write that keeps it, or between two writes.
      const first = effects.findIndex(({ kind }) => kind !== "timer");
      const write = effects.findLastIndex(({ kind }) => kind === "disk");
      if (write > first && node === fragile && nowMs > 0) {
        fragile = undefined;
        return { kind: "torn", id, effects: write, forMs: 1 };
      }
      if (nowMs > untilMs || strikesLeft === 0) return undefined;
      if (write > first && kinds.has("torn") && random.chance(0.4)) {
        strikesLeft--;
        return { kind: "torn", id, effects: write, forMs: pick(1, 5) };
      }
      const isEventful = effects.some(({ kind }) => kind === "reply" || kind === "disk");
      if (!random.chance(isEventful ? eagerness : eagerness / 4)) return undefined;
      const kind = random.pick((["crash", "torn", "cut"] as const).filter((each) => kinds.has(each)));
      if (kind === undefined || (kind === "torn" && effects.length === 0)) return undefined;
      strikesLeft--;
      if (kind === "cut") return cut(nowMs + 1, node);
      const forMs = pick(1, 5, 5, 30, 30, 200, 800);
      if (kind === "torn") return { kind, id, effects: random.below(effects.length), forMs };
      return { kind, node: random.chance(0.8) ? node : pick(...nodes), atMs: nowMs + pick(1, 1, 1, 15, 25), forMs };
    },
  };
  const isCutEarly = kinds.has("cut") && times.length > 0 && random.chance(0.7);
  const early = isCutEarly ? [cut(Math.max(0, pick(...times) + pick(-1, -1, 15)), victim)] : [];
  return { adversary, outages: [...(workload.outages?.filter((each) => each.kind !== "slow") ?? []), ...early] };
}
