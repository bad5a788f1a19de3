/**
 * The time by which values expire. One device's clock may be hours off, so a store compares its own with that of a
 * keeping server or, without one, with the median of the devices that it is linked to. Where the two differ, a value
 * lives longer: a write is dated by the later time, and a read judges by the earlier one.
 *
 * A member sends its time on each new link. A guest derives it from the time that its grant has left. The reported time
 * is advanced by the monotonic clock, so it stays valid when the user changes the system's clock.
 */

import { isKeeper, memberOf } from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Driver } from "../../host/driver/driver.ts";
import type { Clock } from "../../host/driver/ports.ts";
import type { ExpiryTimes } from "../values/expiry.ts";

export const CLOCK_CHANNEL = "$clock";
/** A report is behind by the time that it took to arrive, so smaller differences mean nothing. */
const TOLERANCE_MS: Millis = 2_000;

interface Report {
  /** Undefined for the members that have admitted a guest. */
  readonly node: NodeId | undefined;
  /** The reported time, and this device's own at the arrival, each minus the monotonic clock. */
  readonly offsetMs: Millis;
  readonly ownOffsetMs: Millis;
}

interface ClockHost {
  parts(): { readonly node: NodeId; readonly light?: boolean | undefined; readonly clock: Pick<Clock, "now"> };
  driver(): Driver;
  wall(): Millis;
}

export class ExpiryClock implements ExpiryTimes {
  readonly #host: ClockHost;
  readonly #isHere: (node: NodeId) => boolean;
  readonly #onChange: () => void;
  /** At most one for each link. The last ones stay while the store is offline. */
  #reports: readonly Report[] = [];

  /** `isHere` tells the tabs that share this device's clock. `onChange` is called when `reading` has jumped. */
  constructor(host: ClockHost, isHere: (node: NodeId) => boolean, onChange: () => void) {
    this.#host = host;
    this.#isHere = isHere;
    this.#onChange = onChange;
  }

  onLink(peer: NodeId): void {
    if (this.#host.parts().light === true || isGuestId(peer)) return;
    // The node reports a link during a step, and takes no other event then.
    queueMicrotask(() =>
      this.#host.driver().post({ channel: CLOCK_CHANNEL, text: `${this.#host.wall()}`, to: [peer] }),
    );
  }

  onReport(node: NodeId | undefined, wall: Millis): void {
    if (!Number.isFinite(wall) || (node !== undefined && isGuestId(node))) return;
    const [before, now] = [this.reading(), this.#now()];
    const others = this.#reports.filter((report) => report.node !== node && this.#isLinked(report));
    this.#reports = [...others, { node, offsetMs: wall - now, ownOffsetMs: this.#host.wall() - now }];
    if (Math.abs(this.reading() - before) > TOLERANCE_MS) queueMicrotask(this.#onChange);
  }

  reading(): Millis {
    const [own, now] = [this.#host.wall(), this.#now()];
    if (this.#reports.every(({ offsetMs }) => now + offsetMs >= own - TOLERANCE_MS)) return own;
    // The monotonic clock stops while a device sleeps, which ends its links, and looks like a jump of its own clock.
    const sleptMs = (report: Report) => (this.#isLinked(report) ? 0 : Math.max(0, own - now - report.ownOffsetMs));
    const [earlier = own] = this.#reference(own, (report) => now + report.offsetMs + sleptMs(report));
    return earlier < own - TOLERANCE_MS && !this.#isServer(this.#host.parts().node) ? earlier : own;
  }

  behindMs(): Millis {
    const [own, now] = [this.#host.wall(), this.#now()];
    const [, later = own] = this.#reference(own, ({ offsetMs }) => now + offsetMs);
    return later > own + TOLERANCE_MS ? Math.round((later - own) / 1_000) * 1_000 : 0;
  }

  confirmed(): Millis | undefined {
    const [own, now] = [this.#host.wall(), this.#now()];
    const [earlier] = this.#reference(own, ({ offsetMs }) => now + offsetMs);
    return earlier === undefined ? undefined : Math.min(own, earlier);
  }

  /** The servers' earliest and latest time, or else the two middle ones of all devices. Empty without a report. */
  #reference(own: Millis, timeOf: (report: Report) => Millis): Millis[] {
    const { view } = this.#host.driver();
    const elsewhere = this.#reports.filter(({ node }) => node === undefined || !this.#isHere(node));
    const servers = elsewhere.filter(({ node }) => node === undefined || this.#isServer(node)).map(timeOf);
    if (servers.length > 0) return [Math.min(...servers), Math.max(...servers)];
    if (elsewhere.length === 0) return [];
    const deviceOf = ({ node }: Report) => (view && memberOf(view, node!))?.zone ?? node;
    const devices = new Map(elsewhere.map((report) => [deviceOf(report), timeOf(report)]));
    const times = [own, ...devices.values()].sort((a, b) => a - b);
    return [times[(times.length - 1) >> 1]!, times[times.length >> 1]!];
  }

  #isServer(node: NodeId): boolean {
    const { view } = this.#host.driver();
    const member = view && memberOf(view, node);
    return member !== undefined && isKeeper(member);
  }

  #isLinked({ node }: Report): boolean {
    const driver = this.#host.driver();
    const nodes = node === undefined ? (driver.view?.members.map((member) => member.node) ?? []) : [node];
    return nodes.some((each) => driver.linkOf(each) !== undefined);
  }

  #now(): Millis {
    return this.#host.parts().clock.now();
  }
}
