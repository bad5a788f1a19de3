/**
 * The guests' grants and tabs. Tabs open, crash, go offline and have wrong clocks. As in a store, a person that was
 * admitted with a shared grant presents a personal one from then on.
 *
 * Limit: TABS_MAX open tabs for each person.
 */

import type { Prng } from "../../base/prng.ts";
import type { GrantId, GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import { guestId } from "../../core/dynamo/protocol/person.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { WALL_START } from "../world/host.ts";
import type { Simulator } from "../world/simulator.ts";
import { type Attendee, type Classroom, grantId } from "./classroom.ts";

const TABS_MAX = 2;
const DAY_MS: Millis = 86_400_000;

export class GuestTabs {
  readonly #world: Simulator;
  readonly #config: Config;
  readonly #prng: Prng;
  readonly #areUsers: boolean;
  readonly #grants = new Map<Attendee, { readonly id: GrantId; isShared: boolean; readonly issuedAt?: Millis }>();
  readonly #attendees = new Map<NodeId, Attendee>();

  /** If `areUsers`, all grants are personal and dated, and the scopes are stored in the cluster instead. */
  constructor(world: Simulator, { honest, rogue }: Classroom, config: Config, prng: Prng, areUsers: boolean) {
    this.#areUsers = areUsers;
    this.#world = world;
    this.#config = config;
    this.#prng = prng;
    const classLink = grantId(prng.hex(6), WALL_START + 90 * DAY_MS);
    for (const who of [...honest, rogue])
      if (prng.chance(0.6) && !areUsers) this.#grants.set(who, { id: classLink, isShared: true });
      else this.logIn(who, prng.chance(0.6) ? prng.between(6_000, 16_000) : undefined);
  }

  /** Issues a personal grant, as an application's login does. New links present it. */
  logIn(who: Attendee, validMs: Millis = 90 * DAY_MS): void {
    const now = WALL_START + this.#world.now;
    this.#grants.set(who, { id: grantId(this.#prng.hex(6), now + validMs), isShared: false, issuedAt: now + 1 });
  }

  passOf(who: Attendee): GuestPass {
    const { person, role, scopes } = who;
    const { id, isShared, issuedAt } = this.#grants.get(who)!;
    if (this.#areUsers) return { person, role, scopes: [], grant: id, personalGrant: undefined, issuedAt };
    return { person, role, scopes, grant: id, personalGrant: isShared ? `${id} for ${person}` : undefined };
  }

  /** Undefined for a member. */
  attendeeAt(node: NodeId): Attendee | undefined {
    return this.#attendees.get(node);
  }

  /** The person's open tabs, oldest first. */
  of(who: Attendee): NodeId[] {
    return this.#world.lights.filter((tab) => this.#attendees.get(tab) === who);
  }

  open(who: Attendee): NodeId {
    const [world, prng] = [this.#world, this.#prng];
    const number = this.#attendees.size;
    const id = guestId(who.person, number.toString(16).padStart(4, "0"));
    const config = { ...this.#config, capacity: 0, linksMax: prng.between(1, 3) };
    this.#attendees.set(id, who);
    world.add({
      name: who.name + number,
      id,
      config,
      seeds: [world.nodes[0]!],
      light: true,
      pass: () => this.passOf(who),
    });
    if (prng.chance(0.3)) world.jumpWallClock(id, prng.between(-400, 400) * DAY_MS);
    return id;
  }

  /** The tab has heard that a member admits it. */
  onAdmitted(tab: NodeId): void {
    this.#grants.get(this.#attendees.get(tab)!)!.isShared = false;
  }

  /** Injects one fault into this person's browser, or opens another tab. */
  disturb(who: Attendee): void {
    const [world, prng] = [this.#world, this.#prng];
    const tabs = this.of(who);
    const tab = prng.pick(tabs);
    if (tab === undefined) return void this.open(who);
    const fault = prng.pick(["reload", "crash", "second tab", "login", "freeze", "offline"] as const);
    if (fault === "freeze") return world.freeze(tab, prng.between(500, 5_000));
    if (fault === "offline") return world.nodes.forEach((member) => world.network.breakLink(tab, member));
    if (fault === "login") this.logIn(who, prng.between(2_000, 8_000));
    if (fault === "crash") world.crash(tab);
    else if (fault !== "second tab" || tabs.length >= TABS_MAX) world.close(tab);
    this.open(who);
  }
}
