/** What the devices of the workload "days" do while some of them are open, and what must hold once they have met. */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../../core/dynamo/repair/merkle-forest.ts";
import { type DvvSet, descends, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord } from "../../../core/dynamo/ring/address.ts";
import type { MemoryDisk } from "../../../host/driver/memory-storage.ts";
import { decodeRecord } from "../../../host/wire/record.ts";
import { BoardPage } from "./board-page.ts";
import { type Device, PARAMETERS, type Slot, type Team } from "./team.ts";

/**
 * Short pauses close a tab in the middle of a write, and long ones let a device find out that it is alone. None is 0,
 * because two pages that write in the same millisecond have no order.
 */
const PAUSES_MS = [5, 5, 50, 300, 300, 1_000, 2_500, 7_000];
/** The ring continues without the members that it misses for this long. */
const DORMANT_MS: Millis = 55_000;
/** Less than that, so members must become equal even if the ring still waits for the others. */
const EQUAL_MS: Millis = 20_000;
/** After this long without a write, links are rarely pinged. */
const QUIET_MS: Millis = 12_000;
const SETTLED_MS: Millis = 120_000;
const CARDS = 24;

export class Meetings {
  readonly #team: Team;
  #pages: BoardPage[] = [];

  constructor(team: Team) {
    this.#team = team;
  }

  get pages(): BoardPage[] {
    return (this.#pages = this.#pages.filter(({ isOpen }) => isOpen));
  }

  async open(slot: Slot, founds = false): Promise<BoardPage> {
    const page = new BoardPage(this.#team, await this.#team.open(slot, founds));
    this.#pages.push(page);
    return page;
  }

  /** Opens the closed slots, and waits until every page is a member with its share and has confident reads. */
  async gather(slots: readonly Slot[]): Promise<void> {
    for (const slot of slots) {
      this.#team.setOnline(slot.device, true);
      if (slot.tab === undefined) await this.open(slot);
    }
    await this.expectConfident();
  }

  async expectConfident(): Promise<void> {
    await this.#team.expect("served", SETTLED_MS, () => {
      const page = this.pages.find(({ isConfident, tab }) => !isConfident || tab.store.status.partitionsJoining > 0);
      return page && `${page.name} is still ${page.list.state}: ${page.tab.store.status.reason}`;
    });
  }

  /** The devices come and go in any order, some of them offline at first. */
  async hold(devices: readonly Device[], steps: number): Promise<void> {
    const team = this.#team;
    const { prng } = team;
    for (let left = steps; left > 0; left--) {
      const device = prng.pick(devices)!;
      const page = prng.pick(this.pages.filter(({ tab }) => tab.slot.device === device));
      const closed = prng.pick(device.slots.filter(({ tab }) => tab === undefined));
      const isLinked = device.line.silence === "none" && device.line.linkSilence === "none";
      if (prng.chance(0.015)) team.restartServer();
      if (team.mailbox !== undefined && prng.chance(0.15)) team.strikeMailbox();
      if (page === undefined) team.setOnline(device, prng.chance(0.88));
      if (closed !== undefined && (page === undefined || prng.chance(0.25))) (await this.open(closed)).read();
      else if (prng.chance(0.12)) team.close(page!.tab, prng.chance(0.3));
      else if (!isLinked && prng.chance(0.25)) team.setOnline(device, true);
      else if (prng.chance(0.04)) team.kill(device, prng.pick(["is killed", "loses power"] as const)!);
      else if (isLinked && page!.isMember && prng.chance(0.1)) await this.#writeBehindDeadLinks(page!);
      else if (page!.isMember) await this.#act(page!);
      await team.pass(this.pages.length <= 3 && prng.chance(0.04) ? DORMANT_MS : prng.pick(PAUSES_MS)!);
      for (const each of this.pages) each.judgeShown();
      for (const each of this.pages) this.#judgeSafety(each);
    }
  }

  /** Members that are in step have the most trust in each other, so a dead link is the most dangerous among them. */
  async loseLinks(): Promise<void> {
    const page = this.#team.prng.pick(this.pages.filter(({ isMember }) => isMember));
    if (page === undefined || this.pages.length < 2) return;
    await this.#writeBehindDeadLinks(page);
    for (const each of this.pages) each.read();
    await this.#team.pass(1_000);
    for (const each of this.pages) each.judgeShown();
  }

  async closeAll(): Promise<void> {
    const team = this.#team;
    for (let page; (page = team.prng.pick(this.pages));) {
      team.close(page.tab, team.prng.chance(0.15));
      await team.pass(team.prng.pick([0, 0, 20, 1_500])!);
    }
  }

  /** The open pages must show the same, and below the budget their nodes must have the same records. */
  async expectEqual(): Promise<void> {
    const team = this.#team;
    const { pages } = this;
    // Newcomers cannot meet the cluster among themselves.
    if (pages.length < 2 || !pages.some(({ isMember }) => isMember)) return;
    team.note(`${pages.map(({ name }) => name).join(", ")} stay together`);
    for (const { tab } of pages) team.setOnline(tab.slot.device, true);
    if (pages.some(({ isMember }) => !isMember)) team.reached("new device joins a meeting");
    const records = (page: BoardPage) => Object.fromEntries(digestsOf(page.tab.slot.disk));
    const shown = () => differenceOf(pages, (page) => page.shown);
    if (team.budget !== undefined) await team.expect("convergence", SETTLED_MS, shown);
    else await team.expect("convergence", EQUAL_MS, () => differenceOf(pages, records) ?? shown());
    team.reached("members become equal");
  }

  /** Each slot opens alone, in three rounds: one to write, one to deposit what was held back, and one to read. */
  async takeTurns(slots: readonly Slot[]): Promise<void> {
    const team = this.#team;
    for (const round of [1, 2, 3])
      for (const slot of slots) {
        team.setOnline(slot.device, true);
        if (team.prng.chance(0.2)) team.restartServer();
        const page = await this.open(slot);
        await team.pass(round === 1 ? 2_000 : 0);
        if (round === 1 && page.isMember) page.put(`c${team.prng.below(CARDS)}`);
        const { safety } = page.tab.store;
        const isDone = () => safety.current.state === (page.isMember ? "safe" : "waiting");
        await team.expect("served", EQUAL_MS, () =>
          isDone() ? undefined : `${page.name} says: ${safety.current.text}`,
        );
        await team.pass(1_000);
        if (round === 3) await this.expectConfident();
        page.judgeShown();
        team.close(page.tab);
        await team.pass(team.prng.pick([100, 10_000])!);
      }
    const difference = differenceOf(slots, ({ disk }) => Object.fromEntries(digestsOf(disk)));
    if (difference !== undefined) team.fail("convergence", `after taking turns, ${difference}`);
    team.reached("devices that take turns become equal");
  }

  /** With all members present and more data than the budget, each record must be only with its owners. */
  async expectSpread(): Promise<void> {
    const team = this.#team;
    const disks = this.pages.map(({ tab }) => tab.slot.disk);
    await team.expect("placement", SETTLED_MS, () => {
      const counts = new Map<string, number>();
      for (const [key] of disks.flatMap(digestsOf)) counts.set(key, (counts.get(key) ?? 0) + 1);
      const [key, count] = [...counts].find(([, count]) => count !== Math.min(PARAMETERS.n, disks.length)) ?? [];
      return key && `${key} is on ${count} of ${disks.length} disks`;
    });
    if (disks.length > PARAMETERS.n) team.reached("data is spread beyond the budget");
  }

  /** A faulty mailbox can lose what it has acknowledged, and beyond the budget a device drops what others have. */
  #judgeSafety({ tab: { store, slot }, name }: BoardPage): void {
    const team = this.#team;
    const { fault, records = new Map<string, DvvSet>() } = team.mailbox ?? {};
    if (store.status.mailbox === "full") team.reached("mailbox is full");
    if ((fault ?? "is full") !== "is full" || team.budget !== undefined || store.safety.current.state !== "safe")
      return;
    const disks = team.devices.flatMap((device) => (device === slot.device ? [] : device.slots));
    for (const address of slot.disk.stores.records.keys()) {
      const clockOn = ({ disk }: Slot) => {
        const bytes = disk.stores.records.get(address);
        return bytes === undefined ? [] : decodeRecord(bytes).set.clock;
      };
      const elsewhere = disks.map(clockOn).reduce(joinClocks, records.get(keyOfRecord(address))?.clock ?? []);
      // Another device's write may reach this disk before its writer's, but is not this user's work.
      const own = clockOn(slot).filter(({ actor }) => slot.device.slots.some(({ node }) => actor.startsWith(node)));
      if (!descends(elsewhere, own))
        team.fail("safe", `${name} says that its work is safe, but only its device has ${keyOfRecord(address)}`);
    }
    team.reached("page says that its work is safe");
  }

  /** The page may close before anybody has noticed, or stay open. */
  async #writeBehindDeadLinks(page: BoardPage): Promise<void> {
    const team = this.#team;
    const { prng } = team;
    const { device } = page.tab.slot;
    await team.pass(prng.pick([0, 3_000, QUIET_MS])!);
    team.cutLinks(device, prng.pick(["both", "both", "incoming", "outgoing"] as const)!);
    await team.pass(prng.pick([5, 300, 2_500])!);
    page.put(`c${prng.below(CARDS)}`);
    await team.pass(prng.pick([50, 500, 2_500])!);
    if (prng.chance(0.2)) team.kill(device, "is killed");
    else if (prng.chance(0.7)) team.close(page.tab);
    await team.pass(prng.pick([0, 7_000, 15_000])!);
  }

  async #act(page: BoardPage): Promise<void> {
    const { prng } = this.#team;
    const put = () => page.put(`c${prng.below(CARDS)}`);
    const actions: (() => void | Promise<void>)[] = [
      put,
      () => [put, put, put].forEach((each) => each()),
      // A large value does not travel with its write.
      () => page.put(`c${prng.below(CARDS)}`, prng.chance(0.2) ? 70_000 : 200),
      () => page.delete(),
      () => page.type(),
      () => page.addSetting(),
      () => page.editSetting(),
      () => page.editSetting(),
      () => page.read(),
      () => page.export(),
    ];
    await prng.pick(actions)!();
  }
}

/** The digest of each record on a disk, by its key. */
function digestsOf({ stores: { records } }: MemoryDisk): [string, string][] {
  return records.keys().map((address) => {
    const key = keyOfRecord(address);
    return [key, String(recordDigest(key, decodeRecord(records.get(address)!).set))];
  });
}

/** Describes the first subject in which two of the pages differ. */
function differenceOf<Page extends { readonly name: string }>(
  pages: readonly Page[],
  of: (page: Page) => Record<string, string>,
): string | undefined {
  const [first, ...others] = pages.map(of);
  for (const [i, other] of others.entries())
    for (const subject of Object.keys({ ...first, ...other })) {
      const [a = "nothing", b = "nothing"] = [first![subject], other[subject]];
      if (a !== b) return `${pages[0]!.name} and ${pages[i + 1]!.name} differ in ${subject}: ${a} against ${b}`;
    }
  return undefined;
}
