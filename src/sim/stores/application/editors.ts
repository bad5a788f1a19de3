/** Lets the pages of a seed edit shared lists, and has `src/sim/stores/edits` judge the result. */

import type { Prng } from "../../../base/prng.ts";
import type { EditEvent, EditLog, Logged, Refusal } from "../edits/edit-log.ts";
import { BUCKET, EditingPage, keysOfRound, readFinal, titleOfRound } from "../edits/editing-page.ts";
import { judge } from "../edits/judge.ts";
import { describeEvent, storyOf } from "../edits/story.ts";
import type { Application } from "./application.ts";
import type { Browser } from "./browser.ts";
import { drain } from "./ending.ts";
import { floorIn } from "./forgetting.ts";
import { groupsOf, islandsOf } from "./groups.ts";
import type { World } from "./world.ts";

const ACTS_PER_ROUND = 16;
const RIVAL_DELAYS_MS = [0, 1, 10, 100];
/** How long pages get to agree after the faults, and how often they are compared. */
const AGREEMENT_MS = 120_000;
const COMPARISON_MS = 2_000;
const STORED_KEY = new RegExp(`^[0-9a-f]+${BUCKET}/(\\w+-\\d+\\.)`);
const STORED_ID = /(?<=")[A-D]\d+\.\d+(?=["~])/g;

export class Editors {
  /** Set if the judge has failed the seed. */
  story: string[] | undefined;
  readonly #world: World;
  readonly #prng: Prng;
  readonly #pages = new Map<Application, EditingPage>();
  readonly #events: Logged[] = [];
  readonly #refusals = new Map<string, Refusal[]>();
  readonly #keys = new Set<string>();
  /** The edits that each node has stored, as `node id`. */
  readonly #copies = new Set<string>();
  #acts = 0;
  #floor = 0;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
    world.history.onRemark = (text) => this.#append({ type: "note", text });
    world.onDiscard = ({ browser, person }) => this.record({ type: "discard", device: `${browser}/${person}` });
    // A page can be told of a conflict as soon as it delivers its outbox.
    world.onPageOpened = (app) => void (app.isOver || this.#pageOf(app));
    world.onPageClosed = ({ name }) => this.#append({ type: "closed", page: name });
    world.onCommit = (host, node, name, bytes) => this.#onCommit(host, node, name, bytes);
  }

  get events(): readonly Logged[] {
    return this.#events;
  }

  /** Records from now on who can reach whom. */
  watch(browsers: readonly Browser[]): void {
    const { network } = this.#world;
    let before = "";
    network.onChange = () => {
      const groups = groupsOf(this.#world, browsers);
      const text = JSON.stringify(groups);
      if (text === before) return;
      const islands = islandsOf(this.#world, browsers);
      if (islands !== undefined) this.#append({ type: "network", groups: islands });
      this.#append({ type: "network", groups });
      before = text;
    };
    network.onChange();
  }

  /** With this probability, a page of the browser edits a key. Often, another page does so at about the same time. */
  step(browser: Browser, browsers: readonly Browser[], probability: number): void {
    const prng = this.#prng;
    const round = Math.floor(this.#acts / ACTS_PER_ROUND);
    const keys = keysOfRound(round);
    for (const page of browsers.flatMap((each) => this.#pagesOf(each))) for (const key of keys) page.visit(key);
    if (!prng.chance(probability)) return;
    const key = this.#world.plan.hasDevices === true && prng.chance(0.15) ? titleOfRound(round) : prng.pick(keys)!;
    const act = (at: Browser) => void prng.pick(this.#pagesOf(at))?.act(key).catch(this.#world.history.onError);
    this.#acts++;
    this.#keys.add(key);
    act(browser);
    if (prng.chance(0.4)) this.#world.clock.after(prng.pick(RIVAL_DELAYS_MS)!, () => act(prng.pick(browsers)!));
  }

  /** Waits for the calls of the open pages, and notes what their devices list as refused. */
  async settle(browsers: readonly Browser[]): Promise<void> {
    const isSettled = () => [...this.#pages].every(([app, page]) => app.isOver || page.pending === 0);
    if (!isSettled()) {
      await this.#world.expect(isSettled, "answered", () => "an edit does not end");
      await drain(this.#world, browsers);
    }
    for (const app of browsers.flatMap(({ apps }) => apps))
      this.#refusals.set(deviceOf(app), this.#pageOf(app).refusals());
    // In "application", further reads would change the later acts, to whose seeds mutants are pinned.
    if (this.#world.plan.onlyEdits === true) await this.#review(browsers);
  }

  /** Updates every key once more, which must work and must erase no sibling. Then asks the judge. */
  async finish(browsers: readonly Browser[], ignored: readonly string[]): Promise<void> {
    const [world, keys] = [this.#world, [...this.#keys]];
    const { history, plan, servers } = world;
    if (keys.length === 0) return;
    const pages = browsers.flatMap(({ apps }) => apps.map((app) => this.#pageOf(app)));
    await world.wait(Promise.all(keys.map((key) => this.#prng.pick(pages)!.edit(key, "pure", true))));
    await drain(world, browsers);
    await this.settle(browsers);
    const reader = servers[0] ?? browsers[0]!.apps[0]!;
    const log = {
      disallowed: world.onceDenied.has("plain") ? ["access"] : [],
      events: this.#events,
      finals: await world.wait(Promise.all(keys.map((key) => readFinal(reader.store, key)))),
      refusals: [...this.#refusals.values()].flat(),
    };
    if (plan.servers === 1) history.reached("lists are edited through one server");
    this.judge(log, ignored);
  }

  /** Fails the seed with the first finding whose rule is not ignored. */
  judge(log: EditLog, ignored: readonly string[]): void {
    const { history } = this.#world;
    const { totals, typing, findings } = judge(log);
    for (const [fate, count] of Object.entries(typing ?? totals)) history.sometimes.count(`edits ${fate}`, count);
    for (const { rule } of findings) history.sometimes.count(`finding ${rule}`);
    const finding = findings.find(({ rule }) => !ignored.includes(rule));
    if (finding === undefined) return;
    this.story = storyOf(log, finding);
    history.fail("edits", `${finding.rule}: ${finding.message}`);
    history.throwIfFailed();
  }

  /** Lets every page read every key, once they agree or have had enough time to. */
  async #review(browsers: readonly Browser[]): Promise<void> {
    const [world, keys] = [this.#world, [...this.#keys]];
    const pages = browsers.flatMap(({ apps }) => apps.map((app) => this.#pageOf(app)));
    const isAgreed = async (key: string) =>
      new Set((await Promise.all(pages.map((page) => page.views(key)))).flat().map(String)).size <= 1;
    for (let leftMs = AGREEMENT_MS; leftMs > 0; leftMs -= COMPARISON_MS) {
      await world.clock.pass(COMPARISON_MS);
      if ((await world.wait(Promise.all(keys.map(isAgreed)))).every(Boolean)) break;
    }
    await world.wait(Promise.all(pages.flatMap((page) => keys.map((key) => page.review(key)))));
  }

  #onCommit(host: string, node: string, name: string, bytes: Uint8Array): void {
    const key = STORED_KEY.exec(name)?.[1];
    if (key === undefined) return;
    const all = new Set(new TextDecoder().decode(bytes).match(STORED_ID));
    const ids = [...all].filter((id) => !this.#copies.has(`${node} ${id}`));
    for (const id of ids) this.#copies.add(`${node} ${id}`);
    if (ids.length > 0) this.record({ type: "stored", host, node, key, ids });
  }

  /** A device that has not met the cluster has no outbox yet. */
  #pagesOf({ apps, isBusy }: Browser): EditingPage[] {
    const able = apps.filter((app) => !isBusy && !app.isOver && app.worksOffline);
    return able.map((app) => this.#pageOf(app));
  }

  #pageOf(app: Application): EditingPage {
    const page =
      this.#pages.get(app) ??
      new EditingPage(app.store, {
        page: app.visit.name,
        device: deviceOf(app),
        isHasty: this.#world.plan.hasDevices === true,
        below: (bound) => this.#prng.below(bound),
        isOpen: () => !app.isOver,
        log: (event) => this.record(event),
      });
    this.#pages.set(app, page);
    return page;
  }

  record(event: EditEvent): void {
    this.#append(event);
    const address = `${BUCKET}/${"key" in event ? event.key : ""}`;
    this.#world.history.note(`${address} ${describeEvent(event)}`, { address });
  }

  #append(event: EditEvent): void {
    const world = this.#world;
    const [at, floor] = [world.clock.now(), world.servers.length > 0 ? floorIn(world) : 0];
    if (floor > this.#floor) this.#events.push({ type: "forgets", at });
    this.#floor = Math.max(floor, this.#floor);
    this.#events.push({ ...event, at });
  }
}

export const deviceOf = ({ visit }: Application): string => `${visit.browser}/${visit.person}`;
