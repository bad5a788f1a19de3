import { expect, test } from "vitest";
import { defaultConfig } from "../../dynamo/protocol/config.ts";
import type { Actor, Key, NodeId } from "../../dynamo/protocol/identifiers.ts";
import { TimerTable } from "../../dynamo/protocol/timers.ts";
import { Announcements } from "./announcements.ts";

function eagerAnnouncements() {
  const sent: string[] = [];
  const env = { config: { ...defaultConfig, isEager: true }, now: 0, timers: new TimerTable() };
  const announcements = new Announcements(env, (to, { key, clock }) => sent.push(`${to} ${key} ${clock[0]?.counter}`));
  const add = (to: string, key: string, counter: number, lease = {}) =>
    announcements.add(
      to as NodeId,
      { kind: "follow-version", key: key as Key, clock: [{ actor: "a" as Actor, counter }] },
      [lease],
    );
  return { announcements, env, add, sent };
}

test("a burst of writes is announced once for each follower and key, and later writes do not postpone that", () => {
  const { announcements, env, add, sent } = eagerAnnouncements();
  add("b", "cart", 1);
  const dueAt = env.timers.earliest();
  env.now = 10;
  add("c", "cart", 1);
  add("b", "list", 1);
  add("b", "cart", 2);
  expect([sent, env.timers.earliest()]).toEqual([[], dueAt]);
  announcements.flush();
  expect(sent).toEqual(["b cart 2", "c cart 1", "b list 1"]);
});

test("versions are sent without waiting for the timer when many have gathered", () => {
  const { add, sent } = eagerAnnouncements();
  for (let i = 0; i < 1_500; i++) add("b", `key/${i}`, 1);
  expect(sent).toHaveLength(1_024);
});

test("of a burst in one window, only the first versions and the last one are announced", () => {
  const { announcements, add, sent } = eagerAnnouncements();
  const lease = {};
  for (let i = 0; i < 2_000; i++) add("b", `${i}`, 1, lease);
  add("b", "elsewhere", 1);
  announcements.flush();
  expect(sent.map((line) => line.split(" ")[1]).join()).toBe("0,1,2,3,4,5,6,7,elsewhere,1999");
});
