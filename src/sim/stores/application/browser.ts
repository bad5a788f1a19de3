/** A browser: its tabs, the databases of the persons who use it, and its line to the network. */

import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { MemoryDisk, MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { TabringStore } from "../../../client/store/store.ts";
import { MemoryKeyring } from "../../../client/store/access/keyring.ts";
import { INTERNALS } from "../../../client/store/internals.ts";
import { Credentials } from "../../../client/store/access/credentials.ts";
import { Guest } from "../../../client/store/access/guest.ts";
import { backupOf } from "../../../client/testing/disk-backup.ts";
import { Application } from "./application.ts";
import { DiskChecker } from "./checkers/disks.ts";
import { SAVED_MS, type Subject, type Visit } from "./history.ts";
import { CLUSTER } from "./kinds.ts";
import { Line, VirtualTransport } from "./network.ts";
import { type BrowserPlan, PERSONS } from "./plan.ts";
import { Database, Locks, type Process } from "./profile.ts";
import { PageClock } from "./virtual-time.ts";
import { PARAMETERS, type World } from "./world.ts";

const SECRET = new Uint8Array(32);
/** By then, the device has saved that it has met the cluster. */
const MET_MS: Millis = 2 * SAVED_MS;

interface Member {
  readonly node: NodeId;
  readonly disk: MemoryDisk;
  readonly checker: DiskChecker;
}

export interface Page extends Process {
  readonly visit: Visit;
  readonly member: Member | undefined;
  hasCrashed: boolean;
  database?: Database;
  store?: TabringStore;
  transport?: VirtualTransport;
  /** Set once the store has opened. */
  app?: Application;
}

export class Browser {
  readonly plan: BrowserPlan;
  readonly line = new Line();
  readonly databases = new Map<string, Database>();
  /** The persons whose cache and outbox work offline, because they have met the cluster in this browser. */
  readonly met = new Set<string>();
  /** The versions of files that each person has downloaded since the last eviction, as `person token`. */
  readonly downloaded = new Set<string>();
  pages: Page[] = [];
  person: string;
  wasEvicted = false;
  /** True while the user signs out, and does nothing else. */
  isBusy = false;
  readonly #world: World;
  readonly #keyring = new MemoryKeyring();
  readonly #locks = new Locks();
  #members: readonly Member[];
  #loads = 0;

  constructor(world: World, plan: BrowserPlan) {
    this.#world = world;
    this.plan = plan;
    this.person = world.prng.pick(PERSONS[plan.type])!;
    world.lines.set(plan.name, this.line);
    if (plan.hasOneLink) this.line.onlyPeer = world.network.seed;
    this.#members = Array.from({ length: plan.type === "member" ? (plan.memberTabs ?? 1) : 0 }, () => ({
      node: world.newNode(),
      disk: new MemoryDisk(),
      checker: new DiskChecker(world.history, plan.name),
    }));
  }

  get apps(): Application[] {
    return this.pages.flatMap(({ app }) => app ?? []);
  }

  get isOnline(): boolean {
    return this.line.silence === "none";
  }

  get #closedMember(): Member | undefined {
    return this.#members.find((each) => !this.pages.some(({ member }) => member === each));
  }

  openMembers(): void {
    while (this.#closedMember !== undefined) void this.open();
  }

  /** Opens a tab for the current person. Never rejects. */
  open(): Promise<void> {
    const { plan, person } = this;
    const { history, clock } = this.#world;
    const member = this.#closedMember;
    const visit = {
      name: `${plan.name}${++this.#loads}`,
      browser: plan.name,
      person,
      aheadMs: plan.aheadMs,
      end: undefined,
    };
    const page: Page = { visit, member, clock: new PageClock(clock, plan.aheadMs), hasCrashed: false };
    const role = member ? "a member" : person === "secret" ? "a light client" : person;
    history.note(`${visit.name} opens as ${role}`);
    this.pages.push(page);
    return this.#load(page).catch((error: unknown) => {
      // Without a remembered grant, a login needs the network.
      if (visit.end === undefined && (this.isOnline || this.met.has(person)))
        history.fail("served", `${visit.name} cannot open: ${String(error)}`);
      this.close(page, "closed");
    });
  }

  /** A page that is closed runs only until its current task ends. A page that crashes does not call `close`. */
  close(page: Page, how: "closed" | "crashed"): void {
    const { history, clock } = this.#world;
    if (page.visit.end !== undefined) return;
    history.note(`${page.visit.name} ${how === "closed" ? "is closed" : "crashes"}`);
    if (history.writes.some(({ visit, outcome }) => visit === page.visit && outcome === undefined))
      history.reached(
        how === "closed" ? "page is closed with a write in flight" : "page crashes with a write in flight",
      );
    page.visit.end = { at: clock.now(), how };
    page.hasCrashed = how === "crashed";
    this.pages = this.pages.filter((other) => other !== page);
    this.#world.onPageClosed(page.visit);
    if (how === "closed") page.store?.close().catch(history.onError);
    page.clock.isStopped = true;
    void page.transport?.close();
    this.#locks.release(page);
  }

  closeAll(how: "closed" | "crashed"): void {
    for (const page of this.pages) this.close(page, how);
  }

  /** Evicts every record from the current person's cache, as 10,000 newer records would. */
  evict(): void {
    for (const { store, app } of this.pages) {
      store?.[INTERNALS][1].cache.clear();
      app?.onEviction();
    }
    this.downloaded.clear();
    this.wasEvicted = true;
  }

  /** Copies the profile. The returned function closes all pages and puts the copy back. */
  backUp(): () => void {
    const databases = [...this.databases.values()].map(({ values }) => [values, structuredClone(values)] as const);
    const members = this.#members.map(({ node, disk }) => ({ node, disk: backupOf(disk) }));
    return () => {
      this.closeAll("crashed");
      for (const [values, copy] of databases) {
        values.clear();
        for (const [name, value] of copy) values.set(name, value);
      }
      this.#members = members.map((each) => ({
        ...each,
        checker: new DiskChecker(this.#world.history, this.plan.name),
      }));
      this.downloaded.clear();
    };
  }

  async #load(page: Page): Promise<void> {
    const world = this.#world;
    const { visit, clock, member } = page;
    const random = world.newRandom();
    const guest =
      visit.person === "secret"
        ? undefined
        : new Guest(
            await Credentials.open({ grant: this.#grantOf(visit), keyring: this.#keyring, cache: true, random }),
          );
    if (visit.end !== undefined) return;
    const link = guest?.newNode(random);
    const node = link?.self ?? member?.node ?? world.newNode();
    page.transport = new VirtualTransport(
      world.network,
      { self: node, line: this.line, grant: link?.guest.grant },
      !member,
    );
    const storage = new MemoryStorage(member && { disk: member.disk });
    if (member) world.reportCommits(storage, this.plan.name, node);
    const store = (page.store = new TabringStore({
      node,
      cluster: CLUSTER,
      secretBytes: SECRET,
      guest,
      light: member === undefined,
      storage: member ? world.watched(storage, member.checker) : storage,
      transport: page.transport,
      clock,
      random,
      zone: member ? this.plan.name : "light",
      browserZone: () => this.plan.name,
      device: this.plan.isScript ? undefined : (page.database = this.#databaseOf(guest?.person ?? "")).connect(page),
      // Pages on plain HTTP have no Web Locks.
      ...(this.plan.hasLocks && { inTurnOfTabs: this.#locks.of(page) }),
    }));
    let hasMet = this.met.has(visit.person);
    const stop = store.on("status", ({ parameters, guest: access }) => {
      if (parameters === undefined || (access && access.access !== "admitted")) return;
      stop();
      clock.after(MET_MS, () => {
        hasMet = true;
        if (!this.isBusy) this.met.add(visit.person);
      });
    });
    // Without a keeping server, the first tab founds the cluster.
    await store.open(node === world.network.seed && !hasMet ? PARAMETERS : undefined);
    if (visit.end !== undefined) return;
    const isAllowed = ({ kind, owner }: Pick<Subject, "kind" | "owner">) =>
      visit.person === "secret" || ((owner ?? visit.person) === visit.person && !world.onceDenied.has(kind));
    const worksOffline = () => hasMet && this.plan.isScript !== true;
    page.app = new Application(store, visit, {
      history: world.history,
      clock,
      newId: world.newId,
      worksOffline,
      isAllowed,
    });
    page.app.showStatus();
    world.onPageOpened(page.app);
  }

  #grantOf({ person }: Visit): string | (() => string) {
    const grant = this.#world.grants.get(person)!;
    if (this.plan.type === "link") return grant;
    return () => {
      if (!this.isOnline) throw new Error("the login's server does not respond");
      return grant;
    };
  }

  #databaseOf(person: string): Database {
    if (!this.databases.has(person)) this.databases.set(person, new Database(this.#world.clock, this.plan.diskMs));
    return this.databases.get(person)!;
  }
}
