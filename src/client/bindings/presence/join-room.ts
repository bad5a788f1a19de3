/** Validates the arguments of `presence`, and joins the room. */

import type { Store } from "../../api.ts";
import { type Presence, Room } from "./room.ts";
import { kind, parseArgument, rejectOptions } from "../../../host/driver/arguments.ts";
import { extensionHost } from "../../store/extension-host.ts";

const ROOM = kind("a string of at most 200 characters", (room) => typeof room === "string" && room.length <= 200);

/**
 * Shares `state` with the other pages in a room until `leave` is called or the store closes. Nothing is stored. Use
 * `room` to keep separate lists of participants.
 *
 * Throws an `InvalidArgumentError` if the state is not a plain object or would not survive a JSON round trip, a
 * `ChannelLimitError` if it exceeds 15 KiB, and a `NotReadyError` if the store is closed. A guest gets an
 * `AccessError` if its role does not allow the room or a state of this size.
 *
 * A lost message is made up for within 4 seconds. The others drop a closed page within 1.5 seconds of a member losing
 * its link, and a silent or frozen page within 10 seconds. A page in a hidden tab stays listed, but may itself take a
 * few minutes to drop another. A guest's state must fit its role's `valueBytes`, and have at most 64 levels.
 *
 * ```ts
 * const here = presence(store, { name: "Ada" });
 * here.others.subscribe((others) => console.log(others.map(({ state }) => state.name)));
 * ```
 */
export function presence<State extends object>(store: Store, state: State, room = ""): Presence<State> {
  rejectOptions("presence", arguments[3]);
  const host = extensionHost(store, "presence");
  return new Room(store, host, state, parseArgument("The room", room, ROOM, "Nothing was sent."));
}
