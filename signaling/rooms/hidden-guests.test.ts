/** A guest's node id names its person, so a room must not show it to strangers. */

import { expect, test } from "vitest";
import { lightId } from "../../src/host/browser/light-ids.ts";
import { guestId } from "../../src/core/dynamo/protocol/person.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { type Place, type RoomSend, Rooms } from "./room.ts";

const [STRANGER, MEMBER, GUEST, OTHER_GUEST, LATE_STRANGER] = [1, 2, 3, 4, 5];
const idOf = (socket: number): NodeId =>
  socket === GUEST || socket === OTHER_GUEST
    ? guestId(`${socket}`.repeat(20), "0000")
    : (`${socket}`.repeat(32) as NodeId);

function room(hasSeed: boolean) {
  const rooms = new Rooms();
  const sends: RoomSend[] = hasSeed ? rooms.attachSeed("shop", idOf(9)) : [];
  for (const socket of [STRANGER, MEMBER, GUEST, OTHER_GUEST, LATE_STRANGER]) {
    const place: Place = {
      socket,
      cluster: "shop",
      node: idOf(socket),
      ticket: { key: "", token: "" },
      joinedAt: 0,
      rank: "stranger",
      isListed: true,
    };
    sends.push(...rooms.enter(place));
  }
  /** The sockets that have been told this node's id. */
  const toldOf = (subject: number) => {
    const told = sends.filter((send) => JSON.stringify(send).includes(idOf(subject)));
    return [
      ...new Set(told.flatMap((send) => ("socket" in send && send.socket !== subject ? send.socket : []))),
    ].sort();
  };
  return { rooms, sends, toldOf };
}

test("in the server's own cluster, guests meet only the sockets that have proved the secret", () => {
  const { rooms, sends, toldOf } = room(true);
  expect(toldOf(GUEST)).toEqual([]);
  sends.push(...rooms.promote(rooms.places.get(MEMBER)!, "member"));
  sends.push(...rooms.promote(rooms.places.get(OTHER_GUEST)!, "guest"));
  expect(toldOf(MEMBER)).toContain(GUEST);
  expect(toldOf(STRANGER)).not.toContain(GUEST);
  sends.push(...rooms.left(GUEST));
  expect(toldOf(GUEST)).toEqual([MEMBER]);
});

test("in another cluster's room, a guest is known only to the sockets that it has dialled", () => {
  const { rooms, sends, toldOf } = room(false);
  expect(toldOf(GUEST)).toEqual([]);
  expect(rooms.signal(GUEST, idOf(MEMBER), "s", "")).toMatchObject([
    { socket: MEMBER, message: { type: "present", node: idOf(GUEST) } },
    { socket: MEMBER, message: { type: "signal" } },
  ]);
  expect(rooms.signal(MEMBER, idOf(GUEST), "s", "")).toMatchObject([{ socket: GUEST }]);
  sends.push(...rooms.left(GUEST));
  expect(toldOf(GUEST)).toEqual([MEMBER]);
});

test.each([true, false])("a stranger cannot test for a guest by sending to its id (seed: %s)", (hasSeed) => {
  const { rooms } = room(hasSeed);
  const undeliverable = [{ socket: STRANGER, message: { type: "undeliverable" } }];
  expect(rooms.signal(STRANGER, idOf(GUEST), "s", "")).toMatchObject(undeliverable);
  expect(rooms.relay(STRANGER, idOf(GUEST), new Uint8Array(1))).toMatchObject(undeliverable);
});

test("the join and the departure of a guest or a light client are announced to the members only", () => {
  const rooms = new Rooms();
  rooms.attachSeed("shop", idOf(9));
  const enter = (socket: number, node: NodeId, rank: Place["rank"]) => {
    const place: Place = {
      socket,
      cluster: "shop",
      node,
      ticket: { key: "", token: "" },
      joinedAt: 0,
      rank: "stranger",
      isListed: true,
    };
    return [...rooms.enter(place), ...rooms.promote(place, rank)];
  };
  const others = (sends: RoomSend[], own: number) =>
    sends.flatMap((send) => ("socket" in send && send.socket !== own ? send.socket : []));
  enter(MEMBER, idOf(MEMBER), "member");
  for (let socket = 10; socket < 110; socket++) {
    const digits = `${socket}`.padStart(32, "0");
    const sends =
      socket % 2 === 0
        ? enter(socket, lightId(digits), "member")
        : enter(socket, guestId(digits.slice(12), "0000"), "guest");
    expect(sends).toMatchObject([{ message: { type: "joined", members: [idOf(MEMBER)] } }, { socket: MEMBER }]);
  }
  for (const socket of [10, 11]) expect(others(rooms.left(socket), socket)).toEqual([MEMBER]);
  expect(others(rooms.left(MEMBER), MEMBER)).toHaveLength(98);
});
