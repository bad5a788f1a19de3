/**
 * Tracks whether absent members may have data that the present ones lack (`awaited-members.ts`). Reads tell their
 * callers so. Writes go on regardless, and only rank their guesses lower (`store/buckets/guesses.ts`).
 */

import { type View, isDormant, isKeeper, remainingMembers } from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Visits } from "../../host/wire/known-visits.ts";
import { type DoubtFacts, awaitedOf, bridgedHeard } from "./awaited-members.ts";
import type { DeviceLinks } from "./device-links.ts";
import type { NodeHost } from "./node-host.ts";

/** How long a read waits for a doubt that is about to end by itself. */
const PASSING_MS: Millis = 5_000;
/** A smaller change of the server's clock against this one is only the jitter of its messages. */
const JITTER_MS: Millis = 250;

export const hasKeeper = (view: View): boolean => remainingMembers(view).some(isKeeper);

export class Doubt {
  readonly #host: NodeHost;
  readonly #links: Pick<DeviceLinks, "isHere">;
  /** Undefined if the facts may have changed. */
  #awaited: readonly NodeId[] | undefined;
  /** See `DoubtFacts.apart`. Limit: the members and visitors that are known. */
  #apart = new Set<NodeId>();
  #view: View | undefined;
  /** Set while the doubt may end by itself: until when that is worth a wait. */
  #passingUntil: Millis | undefined;
  #told: { readonly driver: unknown; readonly offsetMs: Millis } | undefined;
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
    return this.awaited.length > 0 || this.#passingUntil !== undefined;
  }

  /** How much longer a read should wait for the doubt to end. */
  get waitMs(): Millis {
    return this.exists ? Math.max(0, (this.#passingUntil ?? 0) - this.#host.parts().clock.now()) : 0;
  }

  /** Whether the doubt is about to end, once this node has merged the closed tabs of its browser. */
  get awaitsClosedTabs(): boolean {
    return this.#host.handIn()?.isPending === true && this.waitMs > 0;
  }

  /** Called at once whenever the status may have changed, because a member may be dormant only for a moment. */
  onChange(): void {
    const { view } = this.#host.driver();
    this.#awaited = undefined;
    if (view === this.#view) return;
    this.#view = view;
    for (const member of view?.members ?? []) if (isDormant(member)) this.#apart.add(member.node);
  }

  /** Tells the node what it needs from the signaling server. The node must not be in the middle of a step. */
  onStatus(): void {
    this.#isStopped = false;
    const driver = this.#host.driver();
    const visits = this.#visits;
    if (typeof visits !== "object" || this.#host.parts().light === true) return;
    const offsetMs = visits.time - this.#host.parts().clock.now();
    const heard = driver.view === undefined ? [] : bridgedHeard(driver.view, visits);
    const isTold = this.#told?.driver === driver && Math.abs(this.#told.offsetMs - offsetMs) < JITTER_MS;
    if (isTold && heard.length === 0) return;
    this.#told = { driver, offsetMs };
    driver.setSignalingTime(visits.time, heard.length === 0 ? undefined : heard);
  }

  /** Gives up an awaited visitor that the view lacks, and so cannot remove. Returns false for any other node. */
  dismiss(node: NodeId): boolean {
    const driver = this.#host.driver();
    const isMember = driver.view?.members.some((member) => member.node === node);
    if (isMember !== false || !this.awaited.includes(node) || this.#host.parts().light === true) return false;
    const { time } = this.#visits as Visits;
    driver.setSignalingTime(time, [{ node, until: Math.ceil(time) }]);
    this.#host.statusChanged();
    return true;
  }

  /** The next `onStatus` resumes, as it does in a restored page. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelReview?.();
  }

  /** Undefined where the rule does not apply: with a keeping server, without a signaling server, or without copies. */
  get #visits(): Visits | "unknown" | undefined {
    const { view } = this.#host.driver();
    const { transport, copyBytesMax } = this.#host.parts();
    return copyBytesMax === 0 || (view && hasKeeper(view)) ? undefined : transport.visits;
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
    const reached = this.#reached();
    const isIgnored = (node: NodeId) =>
      this.#links.isHere(node) || this.#host.isStranger(node) || driver.knowsNoCluster(node);
    const { nodes, validMs } = awaitedOf({ self, view, visits, reached, apart: this.#apart, isIgnored });
    if (validMs < Infinity && !this.#isStopped) this.#cancelReview = clock.after(validMs, this.#host.statusChanged);
    const visitors = visits === "unknown" ? [] : visits.visitors;
    const online = new Set(visitors.flatMap(({ node, arrivedAt }) => (arrivedAt === null ? [] : node)));
    const absent = nodes.filter((node) => !online.has(node) && !reached.has(node));
    const known = [...view.members, ...visitors].map(({ node }) => node);
    const isApart = (node: NodeId) => this.#apart.has(node) || (visits !== "unknown" && absent.includes(node));
    this.#apart = new Set(known.filter((node) => isApart(node) && reached.get(node) !== "in-step"));
    this.#setPassing(absent.length === 0 && (nodes.length > 0 || isHandingIn));
    return nodes;
  }

  #setPassing(isPassing: boolean): void {
    const now = this.#host.parts().clock.now();
    this.#passingUntil = isPassing ? (this.#passingUntil ?? now + PASSING_MS) : undefined;
  }

  #reached(): DoubtFacts["reached"] {
    const { peers = [], copies } = this.#host.driver().inspect() ?? {};
    const inStep = new Set(copies?.inStep);
    // A suspect member is linked, and usually only busy.
    const up = peers.filter(({ reachability }) => reachability === "up" || reachability === "suspect");
    return new Map(up.map(({ node, linked }) => [node, inStep.has(node) ? "in-step" : linked ? "linked" : "routed"]));
  }
}
