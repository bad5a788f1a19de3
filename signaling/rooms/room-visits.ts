/**
 * Records the arrivals and departures of members (`src/host/wire/visit-log.ts`), and tells their rooms. Light clients
 * and guests store no data for others, so they are told, but never recorded.
 *
 * In a room with a seed, a stranger is neither: it cannot make the members doubt their data, and a guest learns only of
 * proved members, whose ids it has anyway. Elsewhere nobody can prove anything.
 */

import type { Millis } from "../../src/core/dynamo/protocol/identifiers.ts";
import { mayBeMember } from "../../src/host/browser/light-ids.ts";
import type { VisitLog, VisitNews } from "../../src/host/wire/visit-log.ts";
import type { Place, RoomSend, RoomWatcher, SocketId } from "./room.ts";

export class RoomVisits implements RoomWatcher {
  readonly #log: VisitLog;
  readonly #silentMs: (socket: SocketId) => Millis;
  readonly #recorded = new WeakSet<Place>();

  /** `silentMs` returns the time since a socket's last sign of life. */
  constructor(log: VisitLog, silentMs: (socket: SocketId) => Millis) {
    this.#log = log;
    this.#silentMs = silentMs;
  }

  onTrusted(place: Place, others: () => readonly Place[]): RoomSend[] {
    const { cluster, node } = place;
    if (!mayBeMember(node) || this.#recorded.has(place)) return tell([place], this.#log.report(cluster));
    this.#recorded.add(place);
    const arrival = this.#log.arrive(cluster, node);
    return [...tell([place], this.#log.report(cluster)), ...tell(others(), arrival)];
  }

  onLeft(place: Place, others: () => readonly Place[]): RoomSend[] {
    if (!this.#recorded.has(place)) return [];
    return tell(others(), this.#log.leave(place.cluster, place.node, this.#silentMs(place.socket)));
  }
}

function tell(places: readonly Place[], news: VisitNews): RoomSend[] {
  return places.map(({ socket }) => ({ kind: "message", socket, message: { type: "visits", ...news } }));
}
