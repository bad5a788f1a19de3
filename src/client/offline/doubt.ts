/**
 * Tracks whether absent members may have data that the present ones lack (`awaited-members.ts`). Reads tell their
 * callers so. Writes go on regardless, and only rank their guesses lower (`store/buckets/guesses.ts`).
 */

import type { Heard } from "../../core/dynamo/membership/cluster-state.ts";
import {
  type View,
  isDormant,
  isKeeper,
  presentMembers,
  remainingMembers,
} from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Visits } from "../../host/wire/known-visits.ts";
import { type DoubtFacts, awaitedOf, bridgedHeard, covers, heardOf } from "./awaited-members.ts";
import type { DeviceLinks } from "./device-links.ts";
import type { NodeHost } from "./node-host.ts";

/** How long a read waits for a doubt that is about to end by itself. */
const PASSING_MS: Millis = 5_000;
/** A smaller change of the server's clock against this one is only the jitter of its messages. */
const JITTER_MS: Millis = 250;
/** A smaller error of the device's clock may be the delay of the server's messages. */
const CLOCK_ERROR_MS: Millis = 2_000;

export const hasKeeper = (view: View): boolean => remainingMembers(view).some(isKeeper);

export class Doubt {
  /** How far the device's clock was behind the signaling server's when it was last online. `Device` saves it. */
  clockErrorMs: Millis | undefined;
  readonly #host: NodeHost;
  readonly #links: Pick<DeviceLinks, "isHere">;
  /** Undefined if the facts may have changed. */
  #awaited: readonly NodeId[] | undefined;
  /** See `DoubtFacts.apart`. Limit: the members and visitors that are known. */
  #apart = new Set<NodeId>();
  #silent: ReadonlySet<NodeId> = new Set();
  #view: View | undefined;
  /** The members that the node has known from its disk, until the signaling server has reported the visits. */
  #remembered: readonly NodeId[] = [];
  /** Set while the doubt may end by itself: until when that is worth a wait. */
  #passingUntil: Millis | undefined;
  #told: { readonly driver: unknown; readonly offsetMs: Millis; readonly left: string } | undefined;
  #cancelReview: (() => void) | undefined;
  #isStopped = false;

  constructor(host: NodeHost, links: Pick<DeviceLinks, "isHere">) {
    this.#host = host;
    this.#links = links;
  }

  get awaited(): readonly NodeId[] {
    if (this.#view !== this.#host.driver().view) this.onChange();
    return (this.#awaited ??= this.#review());
  }

  get exists(): boolean {
    return this.awaited.length > 0 || this.#isPending;
  }

  /**
   * Whether a key that reads as missing may have had a value all along. What a member writes just after its link has
   * died is only concurrent, and must not outrank a write that a quorum has acknowledged meanwhile.
   */
  get makesGuesses(): boolean {
    return this.awaited.some((node) => !this.#silent.has(node)) || this.#isPending;
  }

  /** How much longer a read should wait for the doubt to end. */
  get waitMs(): Millis {
    return this.exists ? Math.max(0, (this.#passingUntil ?? 0) - this.#host.parts().clock.now()) : 0;
  }

  /** Whether the doubt is about to end, once this node has merged the closed tabs of its browser. */
  get awaitsClosedTabs(): boolean {
    return this.#host.handIn()?.isPending === true && this.waitMs > 0;
  }

  get serverTime(): Millis | undefined {
    const visits = this.#visits;
    return typeof visits === "object" ? Math.floor(visits.time) : undefined;
  }

  /** The time for dates that other devices compare with theirs: the signaling server's, or else an estimate of it. */
  get sharedTime(): Millis {
    return this.serverTime ?? this.#host.wall() + (this.#visits === "unknown" ? (this.clockErrorMs ?? 0) : 0);
  }

  /** Called at once whenever the status may have changed, because a member may be dormant only for a moment. */
  onChange(): void {
    const { view } = this.#host.driver();
    this.#awaited = undefined;
    if (view === this.#view) return;
    if (this.#view === undefined && this.#host.driver().linkCount === 0)
      this.#remembered = view?.members.map(({ node }) => node) ?? [];
    this.#view = view;
    for (const member of view?.members ?? []) if (isDormant(member)) this.#apart.add(member.node);
  }

  /** Tells the node what it needs from the signaling server. The node must not be in the middle of a step. */
  onStatus(): void {
    this.#isStopped = false;
    const driver = this.#host.driver();
    const visits = this.#visits;
    if (visits === undefined || this.#host.parts().light === true) return;
    if (visits === "unknown") {
      if (this.clockErrorMs === undefined || this.#told?.driver === driver) return;
      this.#told = { driver, offsetMs: NaN, left: "" };
      return driver.setSignalingTime(this.sharedTime, { isEstimate: true });
    }
    const offsetMs = visits.time - this.#host.parts().clock.now();
    const { view } = driver;
    const heard =
      view === undefined
        ? []
        : [...bridgedHeard(view, visits), ...this.#handedIn(view, visits, offsetMs), ...this.#deposited(view, visits)];
    const closed = view === undefined ? [] : this.#closed(view, visits);
    const left = closed.map(({ node, at }) => node + at).join();
    const told = this.#told?.driver === driver ? this.#told : undefined;
    if (told?.left === left && Math.abs(told.offsetMs - offsetMs) < JITTER_MS && heard.length === 0) return;
    this.#told = { driver, offsetMs, left };
    driver.setSignalingTime(visits.time, { heard: heard.length === 0 ? undefined : heard, closed });
    // The link to a member that has left may have died unnoticed, and a quiet link is rarely pinged.
    if (told?.left !== left && closed.some(({ node }) => driver.linkOf(node) !== undefined)) driver.checkLinks();
  }

  /** Returns the new `clockErrorMs` if it has changed enough to be saved. */
  measureClock(): Millis | undefined {
    const { serverTime, clockErrorMs = 0 } = this;
    const errorMs = serverTime === undefined ? clockErrorMs : Math.round(serverTime - this.#host.wall());
    return Math.abs(errorMs - clockErrorMs) < CLOCK_ERROR_MS ? undefined : (this.clockErrorMs = errorMs);
  }

  /** Gives up an awaited visitor that the view lacks, and so cannot remove. Returns false for any other node. */
  dismiss(node: NodeId): boolean {
    const driver = this.#host.driver();
    const isMember = driver.view?.members.some((member) => member.node === node);
    if (isMember !== false || !this.awaited.includes(node) || this.#host.parts().light === true) return false;
    const { time } = this.#visits as Visits;
    driver.setSignalingTime(time, { heard: [{ node, until: Math.ceil(time), isFinal: false }] });
    this.#host.statusChanged();
    return true;
  }

  /** The next `onStatus` resumes, as it does in a restored page. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelReview?.();
  }

  /** Whether there is a doubt that no awaited member explains. */
  get #isPending(): boolean {
    return this.#passingUntil !== undefined || this.#host.mailbox().mayHaveNews;
  }

  /** Undefined where the rule does not apply: with a keeping server, without a signaling server, or without copies. */
  get #visits(): Visits | "unknown" | undefined {
    const { view } = this.#host.driver();
    const { transport, copyBytesMax } = this.#host.parts();
    return copyBytesMax === 0 || (view && hasKeeper(view)) ? undefined : transport.visits;
  }

  /** This node has read the disks of its browser's closed tabs, so other devices need not await those. */
  #handedIn(view: View, { visitors, since, isLost }: Visits, offsetMs: Millis): Heard[] {
    return [...((isLost === true ? undefined : this.#host.handIn()?.closedAt) ?? [])].flatMap(([node, at]) => {
      const heard = { node, until: Math.floor(at + offsetMs), isFinal: true };
      const visitor = visitors.find((each) => each.node === node);
      return covers(heard, visitor, since) && !covers(heardOf(view, node), visitor, since) ? heard : [];
    });
  }

  #deposited(view: View, visits: Visits): Heard[] {
    const all = this.#host.mailbox().heard(visits);
    return all.filter(({ node, until }) => until > (heardOf(view, node)?.until ?? -Infinity));
  }

  /** The members of the ring that have left the signaling server, so that they may become dormant sooner. */
  #closed(view: View, { visitors, since, isLost }: Visits): { node: NodeId; at: Millis }[] {
    const { tables, wantsTables } = this.#host.driver();
    // The voters of tables are replaced once they are dormant, which must not be hurried.
    if (isLost === true || this.#host.isCut() || wantsTables || tables) return [];
    const byNode = new Map(visitors.map((visitor) => [visitor.node, visitor]));
    const closed = presentMembers(view).flatMap(({ node, capacity }) => {
      const { arrivedAt = null, leftAt = null } = byNode.get(node) ?? {};
      return capacity > 0 && arrivedAt === null ? { node, at: leftAt ?? since } : [];
    });
    // Among the tabs of one browser, `host/driver/hand-in.ts` decides.
    return closed.every(({ node }) => this.#links.isHere(node)) ? [] : closed;
  }

  #review(): readonly NodeId[] {
    const { node: self, clock } = this.#host.parts();
    const driver = this.#host.driver();
    const [{ view }, visits] = [driver, this.#visits];
    this.#cancelReview?.();
    // The closed tabs of this browser are not awaited, because this node reads their disks.
    const isHandingIn = view !== undefined && !hasKeeper(view) && this.#host.handIn()?.isPending === true;
    if (view === undefined || visits === undefined) {
      this.#apart.clear();
      this.#setPassing(isHandingIn);
      return [];
    }
    const visitors = visits === "unknown" ? [] : visits.visitors;
    const online = new Set(visitors.flatMap(({ node, arrivedAt }) => (arrivedAt === null ? [] : node)));
    const reached = this.#reached((node) => online.has(node) || visits === "unknown" || visits.isLost === true);
    if (visits !== "unknown") this.#onFirstVisits(view, visits);
    const isIgnored = (node: NodeId) =>
      this.#links.isHere(node) || this.#host.isStranger(node) || driver.knowsNoCluster(node);
    const mailbox = this.#host.mailbox();
    const facts = { self, view, visits, reached, apart: this.#apart, unsettled: mailbox.unsettled, isIgnored };
    const { nodes, silent, validMs } = awaitedOf(facts);
    if (validMs < Infinity && !this.#isStopped) this.#cancelReview = clock.after(validMs, this.#host.statusChanged);
    const absent = nodes.filter((node) => !online.has(node) && !reached.has(node));
    const known = [...view.members, ...visitors].map(({ node }) => node);
    const isApart = (node: NodeId) => this.#apart.has(node) || (visits !== "unknown" && absent.includes(node));
    this.#apart = new Set(known.filter((node) => isApart(node) && reached.get(node) !== "in-step"));
    this.#silent = silent;
    const isSettling = absent.length === 0 && (nodes.some((node) => !silent.has(node)) || isHandingIn);
    // What the mailbox has said about the absent members takes effect with the next status.
    const isHearing = visits !== "unknown" && this.#deposited(view, visits).some(({ node }) => absent.includes(node));
    this.#setPassing(isSettling || isHearing || mailbox.isReading || (mailbox.mayHaveNews && this.#isDialing));
    return nodes;
  }

  /** A server that has forgotten this node's last visit has forgotten what the others did afterwards, too. */
  #onFirstVisits(view: View, { visitors, since }: Visits): void {
    const remembered = this.#remembered;
    if (remembered.length === 0) return;
    this.#remembered = [];
    const visitorOf = (node: NodeId) => visitors.find((visitor) => visitor.node === node);
    if (typeof visitorOf(this.#host.parts().node)?.leftAt === "number") return;
    for (const node of remembered) if (!covers(heardOf(view, node), visitorOf(node), since)) this.#apart.add(node);
  }

  get #isDialing(): boolean {
    return this.#host.parts().transport.isDialing === true;
  }

  #setPassing(isPassing: boolean): void {
    const now = this.#host.parts().clock.now();
    this.#passingUntil = isPassing ? (this.#passingUntil ?? now + PASSING_MS) : undefined;
  }

  #reached(mayBeOnline: (node: NodeId) => boolean): DoubtFacts["reached"] {
    const { peers = [], copies } = this.#host.driver().status() ?? {};
    const inStep = new Set(copies?.inStep);
    // A suspect member is linked, and usually only busy, unless it has left the signaling server.
    const up = peers.filter(
      ({ node, reachability }) => reachability === "up" || (reachability === "suspect" && mayBeOnline(node)),
    );
    return new Map(up.map(({ node, linked }) => [node, inStep.has(node) ? "in-step" : linked ? "linked" : "routed"]));
  }
}
