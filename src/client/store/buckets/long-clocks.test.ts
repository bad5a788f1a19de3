/** Tests keys whose clocks have reached the limits of guests, or have grown far beyond them. */

import { expect, test } from "vitest";
import type { Store } from "../../api.ts";
import {
  PERSON_CLOCK_ENTRIES_MAX,
  GUEST_CLOCK_ENTRIES_MAX,
  overfillsClock,
} from "../../../core/extensions/access/claims.ts";
import { guestId } from "../../../core/dynamo/protocol/person.ts";
import type { Actor, Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { encodeContext } from "../../../host/wire/context.ts";
import { guestRoom, notes } from "./testing/guest-room.ts";

const key = "notes/a" as Key;

function entriesOf(prefix: string, count: number): Clock {
  const actorOf = (i: number) => (prefix + i.toString(16).padStart(48 - prefix.length, "0")) as Actor;
  return Array.from({ length: count }, (_, i) => ({ actor: actorOf(i), counter: 1 }));
}

/** Gives the key these clock entries, as if their writers had come and gone. */
function lengthen(member: Store, clock: Clock) {
  return notes(member).put("a", "old", { context: encodeContext({ key, clock, first: member.status.node }) });
}

const entries = async (member: Store) => (await member.get(key)).clock.length;
const values = async (member: Store) => (await notes(member).get("a")).values;

test("a key with 70,000 clock entries can be read, written, listed, exported and deleted @long", async () => {
  const { cluster, member, ada } = await guestRoom(undefined, 2);
  await lengthen(member, entriesOf("a", 70_000));
  const other = await cluster.restart(1);
  await notes(other).update("a", (old) => `${old}!`);
  expect(await notes(member).list()).toMatchObject([{ key: "a", value: "old!" }]);
  let exported = 0;
  for await (const bytes of member.export()) exported += bytes.length;
  expect(exported).toBeGreaterThan(70_000 * 25);
  // The guest's context is too large for its link, and its actor for the clock, but it still gets an answer.
  await expect(notes(ada).put("a", "guest")).rejects.toMatchObject({ name: "AccessError", reason: "limit" });
  await notes(member).delete("a");
  expect(await values(other)).toEqual([]);
});

test.each([true, false])("a person at its limit writes on, and adds one entry in all (cache: %s)", async (cache) => {
  const { cluster, member, grant } = await guestRoom();
  let ada = await cluster.add({ grant, cache });
  const index = cluster.stores.indexOf(ada);
  await notes(ada).put("b", "mine");
  const person = (await member.get("notes/b")).clock[0]!.actor.slice(0, 20);
  await lengthen(member, entriesOf(guestId(person, "0000"), PERSON_CLOCK_ENTRIES_MAX));
  const before = await entries(member);
  for (const visit of [1, 2]) {
    await notes(ada).update("a", (old) => `${old}${visit}`);
    await Promise.all([notes(ada).update("a", (old) => `${old}x`), notes(ada).update("a", (old) => `${old}y`)]);
    if (cache) ada = await cluster.restart(index);
  }
  expect(await values(member)).toEqual(["old1xy2xy"]);
  expect(await entries(member)).toBe(before + 1);
});

test("an outbox entry for a key that other persons have filled is delivered under a lent dot", async () => {
  const { cluster, member, ada, disconnect, reconnect } = await guestRoom();
  await lengthen(member, entriesOf("a", GUEST_CLOCK_ENTRIES_MAX + 10));
  await notes(ada).get("a");
  await disconnect();
  expect(await notes(ada).put("a", "offline")).toMatchObject({ local: true });
  const next = await cluster.restart(1);
  await reconnect();
  expect(await values(member)).toEqual(["offline"]);
  expect([next.unspread.current, next.refusedWrites.current]).toEqual([0, []]);
});

test("lent actors are limited for each person, and markers do not count", () => {
  const [ada, bob] = [guestId("a".repeat(20), "0000"), guestId("b".repeat(20), "0000")];
  const lentTo = (guest: string) => ({ actor: `${guest}1e47ed`.padEnd(48, "f") as Actor });
  const full = joinClocks(entriesOf("1", GUEST_CLOCK_ENTRIES_MAX), entriesOf(`${ada}1e47ed`, 768));
  expect([overfillsClock(lentTo(ada), full), overfillsClock(lentTo(bob), full)]).toEqual([true, false]);
  const markers = entriesOf("f".repeat(15) + "e", GUEST_CLOCK_ENTRIES_MAX);
  expect(overfillsClock({ actor: bob.padEnd(48, "0") as Actor }, markers)).toBe(false);
});
