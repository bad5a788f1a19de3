/**
 * Decides whether this server may stand for both of two keeping servers (`sole-server.ts`). It may if it was up to date
 * when it lost the other. A server that starts or wakes up alone cannot know what the other has accepted meanwhile.
 *
 * Limit: a broken link looks like a crash, so during a network partition each server stands for both. Neither then
 * acknowledges a write with two copies.
 */

import type { HintIndex } from "../handoff/hint-index.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import { type View, holds, isKeeper, memberOf, presentMembers } from "./membership.ts";
import { soleServerOf } from "./sole-server.ts";

/** After this long on a link, gossip would have told this server that the other has continued alone. */
const GOSSIP_MS: Millis = 2_000;

const versionIn = ({ state }: View): number => state?.soleServer?.version ?? 0;

export class ServerPair {
  readonly #env: Environment;
  readonly #membership: Pick<LocalMembership, "setState">;
  readonly #hints: Pick<HintIndex, "count">;
  #isUpToDate = false;
  #linkedAt: Millis | undefined;
  /** The wall-clock time since which this server has been sent every write. Set only if a bucket keeps history. */
  #historyFrom: Millis | undefined;
  /** The entry's version at the last review. A new server has missed nothing: it serves only what it has copied. */
  #version: number;

  constructor(
    env: Environment,
    saved: View | undefined,
    membership: Pick<LocalMembership, "setState">,
    hints: Pick<HintIndex, "count">,
  ) {
    this.#env = env;
    this.#membership = membership;
    this.#hints = hints;
    this.#version = saved === undefined ? -1 : versionIn(saved);
  }

  get memory(): unknown {
    return [this.#isUpToDate, this.#linkedAt, this.#version, this.#historyFrom];
  }

  onClockJump(): void {
    this.#isUpToDate = false;
    this.#linkedAt = undefined;
    this.#historyFrom = undefined;
  }

  /** Called at every tick, and when the ring changes or a peer is lost. */
  review(): void {
    const { ring, self, now } = this.#env;
    if (ring === undefined) return;
    const { view } = ring;
    const others = presentMembers(view).flatMap((each) => (isKeeper(each) && each.node !== self ? each.node : []));
    const sole = soleServerOf(view);
    const version = versionIn(view);
    const isLinked = others.some((node) => this.#env.reachable(node));
    this.#linkedAt = isLinked ? (this.#linkedAt ?? now) : undefined;
    if (sole !== undefined && others.includes(sole)) this.#isUpToDate = false;
    else if (sole === self || others.length === 0) this.#isUpToDate = true;
    else if (isLinked) this.#isUpToDate ||= version > this.#version || now - this.#linkedAt! >= GOSSIP_MS;
    this.#reviewHistory(view, this.#isUpToDate && sole !== self && version === this.#version);
    this.#version = version;
    if (sole === self) {
      if (isLinked && others.every((node) => this.#hints.count(node) === 0)) this.#record(version + 1, false);
    } else if (!isLinked && this.#isUpToDate && others.length === 1) {
      // A former sole server may be recording the next version at this moment, and must not win.
      this.#record(version + (sole === undefined ? 1 : 2), true);
    }
  }

  /** Hints and transfers carry no history, so a gap remains from before a server joined, and from each separation. */
  #reviewHistory(view: View, isUnbroken: boolean): void {
    const { config, self, wall } = this.#env;
    if (Object.keys(config.history).length === 0) return;
    const own = memberOf(view, self);
    const hasAll = isUnbroken && own !== undefined && view.claims.every((_, partition) => holds(own, partition));
    this.#historyFrom = hasAll ? (this.#historyFrom ?? wall) : undefined;
  }

  #record(version: number, isAlone: boolean): void {
    const historyFrom = Math.ceil(this.#historyFrom ?? Infinity);
    this.#membership.setState({ soleServer: { version, setBy: this.#env.self, isAlone, historyFrom } });
  }
}
