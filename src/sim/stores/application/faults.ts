/** What happens to a browser. Each fault starts something and returns; `ending.ts` ends them all. */

import type { Browser } from "./browser.ts";
import { signOut, switchPerson } from "./people.ts";
import { GUESTS } from "./plan.ts";
import { changeLine } from "./slow-lines.ts";
import type { World } from "./world.ts";

const TABS_MAX = 3;

export interface Fault {
  /** How often it strikes, relative to the others. */
  readonly weight: number;
  readonly strike: (world: World, browser: Browser) => unknown;
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  silence: { weight: 5, strike: toggleSilence },
  "slow-link": { weight: 2, strike: changeSpeed },
  reload: { weight: 3, strike: (world, browser) => reload(world, browser, "closed") },
  crash: { weight: 3, strike: (world, browser) => reload(world, browser, "crashed") },
  tabs: { weight: 3, strike: openOrCloseTab },
  eviction: { weight: 1, strike: evict },
  "sign-out": { weight: 1, strike: signOut },
  "next-person": { weight: 2, strike: switchPerson },
  denial: { weight: 1, strike: changeRole },
};

/** Only for plans with `hasDevices`. */
export const DEVICE_FAULTS: Readonly<Record<string, Fault>> = {
  offline: { weight: 4, strike: toggleOffline },
  partition: { weight: 3, strike: togglePartition },
  quit: { weight: 2, strike: quitOrStart },
};

function toggleOffline({ network, history }: World, { line, plan, isOnline }: Browser): void {
  history.note(`${plan.name} ${isOnline ? "goes offline" : "is online again"}`);
  line.isUnplugged = isOnline;
  network.setSilence(line, isOnline ? "both" : "none");
}

/** Separates the browser, and often a second one, from the others. Both sides still reach a signaling server. */
function togglePartition({ prng, network, history, lines }: World, { line }: Browser): void {
  const all = [...lines.values()];
  const apart = all.some(({ side }) => side !== 0) ? [] : [line, prng.pick(all)!];
  const names = [...lines].flatMap(([name, each]) => (apart.includes(each) ? name : []));
  history.note(apart.length === 0 ? "the partition heals" : `a partition separates ${names.join(" and ")}`);
  for (const each of all) each.side = apart.includes(each) ? 1 : 0;
  network.applyLines();
}

function quitOrStart({ prng }: World, browser: Browser): void {
  if (browser.pages.length === 0) browser.openMembers();
  else browser.closeAll(prng.pick(["closed", "crashed"] as const)!);
}

function toggleSilence({ prng, network, history }: World, { line, plan, isOnline }: Browser): void {
  const silence = isOnline ? prng.pick(["both", "both", "incoming"] as const)! : "none";
  const texts = { both: "loses its link silently", incoming: "no longer receives", none: "is online again" };
  history.note(`${plan.name} ${texts[silence]}`);
  network.setSilence(line, silence);
}

/** A silence in which requests time out, but links mostly do not. */
export function loseReplies({ prng, network, history, clock }: World, { line, plan, isOnline }: Browser): void {
  if (!isOnline) return;
  const silence = prng.pick(["incoming", "incoming", "both"] as const)!;
  history.note(`${plan.name} ${silence === "both" ? "loses its link silently" : "no longer receives"}`);
  network.setSilence(line, silence);
  clock.after(prng.pick([1_000, 2_500, 4_000, 6_000])!, () => {
    history.note(`${plan.name} is online again`);
    network.setSilence(line, "none");
  });
}

function changeSpeed(world: World, browser: Browser): void {
  const [{ prng, history }, { line, plan }] = [world, browser];
  if (world.plan.slowestKbit !== undefined) return changeLine(world, browser);
  line.latencyMs = prng.pick([1, 20, 150, 400])!;
  line.bytesPerMs = prng.pick([Infinity, 125])!;
  history.note(
    `${plan.name} has a round trip of ${2 * line.latencyMs} ms${line.bytesPerMs < Infinity ? " and 1 Mbit/s" : ""}`,
  );
}

function reload({ prng }: World, browser: Browser, how: "closed" | "crashed"): Promise<void> {
  const page = prng.pick(browser.pages);
  if (page !== undefined) browser.close(page, how);
  return browser.open();
}

function openOrCloseTab({ prng, plan }: World, browser: Browser): unknown {
  const { pages } = browser;
  const tabsMax = plan.hasDevices === true && browser.plan.type === "member" ? browser.plan.memberTabs! : TABS_MAX;
  if (pages.length < tabsMax && prng.chance(0.7)) return browser.open();
  return pages.length > 0 && browser.close(prng.pick(pages)!, "closed");
}

function evict({ history }: World, browser: Browser): void {
  history.note(`${browser.plan.name} evicts its cache`);
  browser.evict();
}

/** Takes the right to write one bucket from the browser's guest, or gives it back. */
function changeRole(world: World, { person }: Browser): unknown {
  const { prng, keys, history } = world;
  const kinds = keys.map(({ kind }) => kind).filter((kind) => kind !== "private" && kind !== "yjs");
  const denied = prng.chance(0.6) ? prng.pick(kinds) : undefined;
  if (!(GUESTS as readonly string[]).includes(person)) return;
  history.note(`${person} may write ${denied === undefined ? "everything" : `everything but ${denied}`}`);
  return world.setRole(person, denied);
}
