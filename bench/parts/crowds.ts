/** Rings of many tabs with the real link limit, on virtual time. The counts are the same on every machine. */

import { defaultConfig } from "../../src/core/dynamo/protocol/config.ts";
import { json } from "../../src/client/store/json.ts";
import { ModelledTabs } from "../../src/client/testing/modelled-tabs.ts";
import type { TabringStore } from "../../src/client/store/store.ts";
import { range } from "../items.ts";
import type { Job } from "../rounds.ts";
import { type SimulatedRow, simulate } from "./simulated.ts";

const OPEN = 10;
/** Long enough for the check at startup that a node holds no records of other nodes' partitions. */
const START_MS = 25_000;
const IDLE_MS = 120_000;
const KEYS = 200;
const LISTS = 5;

export interface ClosedMembersRow {
  readonly kind: "closed-members";
  readonly open: number;
  readonly closed: number;
  /** The smallest number of other open members that any open member reaches. */
  readonly reached: number;
  /** Per open tab and second. */
  readonly idleBytes: number;
  readonly idleBytesWithoutClosed: number;
}

export interface CrowdRow {
  readonly kind: "crowd";
  readonly members: number;
  readonly online: number;
  readonly linksMin: number;
  readonly linksMax: number;
  readonly puts: number;
  readonly failedPuts: number;
  /** Gets that failed, or did not find an acknowledged put. */
  readonly failedGets: number;
  readonly lists: number;
  /** Lists that report themselves as complete and contain every acknowledged key. */
  readonly completeLists: number;
}

export interface RoutedRow extends Omit<SimulatedRow, "kind"> {
  readonly kind: "routed";
}

async function opened(members: number, open: number): Promise<[ModelledTabs, TabringStore[]]> {
  // A ring that routes is never quiet, so the small ring that it is compared with keeps the same pace.
  const tabs = new ModelledTabs(members, {}, { dormantAfterMs: Infinity, quietAfterMs: Infinity });
  const stores = await Promise.all(range(0, open).map((n) => tabs.open(n)));
  await tabs.pass(START_MS);
  return [tabs, stores];
}

/** The closed members keep their tokens. */
export async function besideClosed(open: number, closed: number, idleMs = IDLE_MS): Promise<ClosedMembersRow> {
  const measure = async (members: number): Promise<{ reached: number; idleBytes: number }> => {
    const [tabs, stores] = await opened(members, open);
    tabs.rtc.bytes = 0;
    await tabs.pass(idleMs);
    const idleBytes = (1_000 * tabs.rtc.bytes) / open / idleMs;
    if (stores.some(({ status }) => status.members !== members)) throw new Error("Closed members left the ring.");
    const reached = Math.min(...stores.map(({ status }) => status.reachable - 1));
    await tabs.close();
    return { reached, idleBytes };
  };
  const { idleBytes: idleBytesWithoutClosed } = await measure(open);
  return { kind: "closed-members", open, closed, ...(await measure(open + closed)), idleBytesWithoutClosed };
}

/** All members open at the same moment. */
export async function crowd(members: number, progress: Job["progress"]): Promise<CrowdRow> {
  progress(`${members} tabs open`);
  const [tabs, stores] = await opened(members, members);
  const links = stores.map((store) => store.nodes().filter(({ link }) => link !== undefined).length);
  const online = stores.filter(({ status }) => status.state === "online").length;
  const at = (n: number): TabringStore => stores[n % members]!;
  const all = <Result>(count: number, call: (n: number) => Promise<Result>) =>
    tabs.during(Promise.allSettled(range(0, count).map(call)));

  progress(`${members} tabs answer requests`);
  const puts = await all(KEYS, (n) => at(n).put(`notes/${n}`, json<number>().encode(n)));
  const written = range(0, KEYS).filter((n) => puts[n]!.status === "fulfilled");
  const gets = await all(written.length, (i) => at(7 * i + 1).get(`notes/${written[i]}`));
  const lists = await all(LISTS, (i) =>
    at(31 * i)
      .bucket<number>("notes")
      .list(),
  );
  await tabs.close();
  const isComplete = (list: (typeof lists)[number]): boolean =>
    list.status === "fulfilled" &&
    list.value.complete === true &&
    written.every((n) => list.value.some(({ value }) => value === n));
  return {
    kind: "crowd",
    members,
    online,
    linksMin: Math.min(...links),
    linksMax: Math.max(...links),
    puts: KEYS,
    failedPuts: KEYS - written.length,
    failedGets: gets.filter((get) => get.status === "rejected" || get.value.values.length !== 1).length,
    lists: LISTS,
    completeLists: lists.filter(isComplete).length,
  };
}

export async function* crowds({ plan, progress }: Job): AsyncGenerator<ClosedMembersRow | CrowdRow | RoutedRow> {
  for (const closed of [40, 190]) {
    progress(`${OPEN} tabs are idle beside ${closed} closed ones`);
    yield await besideClosed(OPEN, closed);
  }
  for (const members of plan.members) yield await crowd(members, progress);
  for (const nodes of plan.routed)
    yield { ...(await simulate(nodes, progress, defaultConfig.linksMax)), kind: "routed" };
}
