import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { EditEvent, EditKind, EditLog, Items, Shown } from "./edit-log.ts";
import { judge } from "./judge.ts";
import { storyOf } from "./story.ts";

// The first letter of an edit's id is its page and its device.
const key = "k";
const call = (id: string, kind: EditKind, isLast = false): EditEvent => {
  return { type: "call", page: id[0]!, device: id[0]!, key, id, kind, isLast };
};
const resolved = (id: string, reached = true, answered = reached ? ["server"] : []): EditEvent => {
  return { type: "resolved", key, id, reached, answered };
};
const reaches = (...nodes: string[]): EditEvent => {
  return { type: "reaches", page: "a", device: "a", nodes, isLinked: nodes.some((node) => node !== "a") };
};
const rejected = (id: string, code = "quorum", mayTakeEffect = false): EditEvent => {
  return { type: "rejected", key, id, code, mayTakeEffect };
};
const run = (id: string, input: Items, item = id): EditEvent => ({ type: "run", page: id[0]!, key, id, input, item });
const shows = (page: string, value: Items, rest: Partial<Shown> = {}): EditEvent => {
  return { type: "shown", page, device: page, key, by: "live", value, isConfirmed: true, ...rest };
};
const done = (id: string, kind: EditKind = "pure") => [call(id, kind), resolved(id)];
const offline = (id: string, kind: EditKind = "pure") => [call(id, kind), resolved(id, false)];
const drained: EditEvent = { type: "drained", page: "a", device: "a" };
const closed: EditEvent = { type: "closed", page: "a" };
const told = (page: string, hidden: Items, own = true): EditEvent => {
  return { type: "conflict", page, key, value: undefined, hidden: [hidden], own };
};
const stored = (id: string, hosts: string): EditEvent[] =>
  hosts.split("").map((host) => ({ type: "stored", host, node: host, key, ids: [id] }));
/**
 * Each group is the letters of its hosts. "S" is a keeping server, and a leading "-" means that the group is offline.
 */
const network = (...groups: string[]): EditEvent => ({
  type: "network",
  groups: groups.map((group) => {
    const hosts = group.replace("-", "").split("");
    const hasSignaling = !group.startsWith("-") && !groups.join().includes("S");
    return { hosts, nodes: hosts, hasServer: hosts.includes("S"), hasSignaling };
  }),
});
/** Each event takes 100 ms. */
const aMinute = Array<EditEvent>(600).fill({ type: "note", text: "" });
const refused = (device: string) => ({ refusals: [{ device, key, value: ["a1"], code: "access" }] });

type Events = (EditEvent | EditEvent[])[];

/** `final` has the siblings, separated by "|". The first one is the key's value, and the others were announced. */
function logOf(events: Events, final: string, rest: Partial<EditLog> = {}): EditLog {
  const values = final === "" ? [] : final.split("|").map((value) => value.split(" "));
  const timed = [network("abcd"), ...events.flat()].map((event, i) => ({ ...event, at: 100 * i }));
  const finals = [{ key, value: values[0], values, announced: values.slice(1) }];
  return { disallowed: [], refusals: [], events: timed, finals, ...rest };
}

const found = (...given: Parameters<typeof logOf>): string =>
  String(judge(logOf(...given)).findings.map(({ rule, id }) => `${rule} ${id}`));

test("an edit that succeeded must be in the value exactly once", () => {
  expect(found([done("a1"), done("b1")], "a1 b1")).toBe("");
  expect(found([offline("a1"), done("b1")], "b1")).toBe("missing a1");
  expect(found([done("a1", "random")], "a1~1 a1~2")).toBe("twice a1");
  expect(found([call("a1", "pure")], "")).toBe("");
});

test("an update that was given an edit does not account for its loss", () => {
  expect(found([done("a1"), call("b1", "pure"), run("b1", ["a1"]), resolved("b1")], "b1")).toBe("missing a1");
});

test("a refused edit must be listed on its own device, unless that device has discarded it", () => {
  expect(found([offline("a1"), closed], "", refused("a"))).toBe("");
  expect(found([offline("a1")], "", refused("b"))).toBe("missing a1");
  const discard = { type: "discard", device: "a" } as const;
  expect(found([done("a1"), offline("a2"), offline("b1"), discard], "")).toBe("missing a1,missing b1");
});

test("a put replaces what its page had at the call, and not what the page learned later", () => {
  const before = [shows("a", []), done("b1", "put")];
  expect(found([...before, shows("a", ["b1"]), done("a1", "put")], "a1")).toBe("");
  expect(found([...before, call("a1", "put"), shows("a", ["b1"]), resolved("a1")], "a1")).toBe("missing b1");
  expect(found([shows("a", []), done("a1", "put"), done("a2", "put")], "a2")).toBe("");
});

test("a put does not replace a sibling that its page has not shown", () => {
  expect(found([done("b1"), done("c1"), shows("a", ["c1"]), done("a1", "put")], "a1")).toBe("missing b1");
});

test.each(["put", "delete"] as const)("a %s of an unread key replaces earlier edits, but no later one", (kind) => {
  const events = [done("b1"), call("a1", kind), done("b2"), resolved("a1")];
  expect(found(events, kind === "put" ? "a1" : "")).toBe("missing b2");
});

test("a failed delete replaces nothing, unless its error says that it may take effect", () => {
  expect(found([done("b1"), call("a1", "delete"), rejected("a1")], "")).toBe("missing b1");
  expect(found([done("b1"), call("a1", "delete"), rejected("a1", "timed-out", true)], "")).toBe("");
});

test("an update from a page that stays open must not become a conflict", () => {
  expect(found([offline("a1"), done("b1"), drained], "b1|a1")).toBe("no-effect a1");
  expect(found([offline("a1"), done("b1"), drained, closed], "b1|a1")).toBe("no-effect a1");
  expect(found([offline("a1", "input"), done("b1"), drained], "b1|a1")).toBe("no-effect a1");
  expect(found([offline("a1"), done("b1", "put"), drained], "b1|a1")).toBe("");
});

test("an update whose page has closed may become a conflict only if it collides", () => {
  expect(found([offline("a1"), done("b1"), closed], "b1|a1")).toBe("no-effect a1");
  const deleted = [done("b1", "delete"), aMinute, offline("a1"), closed, done("b2")];
  expect(found(deleted, "b2|a1")).toBe("");
});

test("in real tabs, changing partitions excuse a closed page's conflict only if another device has shown it", () => {
  const apart = [network("ac", "-b", "-d"), offline("a1"), closed, network("bd", "-a", "-c"), done("b1"), aMinute];
  expect(found(apart, "b1|a1")).toBe("no-effect a1");
  expect(found([...apart, shows("c", ["a1"], { isConfirmed: false })], "b1|a1")).toBe("");
});

test("a pure update may fail or be refused only if the operator has disallowed it", () => {
  const [failed, disallowed] = [[call("a1", "pure"), rejected("a1", "access")], ["access"]];
  expect(found(failed, "")).toBe("no-effect a1");
  expect(found([call("a1", "pure"), rejected("a1", "write-too-old")], "", { disallowed })).toBe("no-effect a1");
  expect(found(failed, "", { disallowed })).toBe("");
  expect(found([offline("a1"), drained], "", refused("a"))).toBe("no-effect a1");
  expect(found([offline("a1"), drained], "", { ...refused("a"), disallowed })).toBe("");
});

const [online, forgets] = [reaches("server"), { type: "forgets" } as const];
const tooOld = (value: Items, ...events: Events) =>
  found([...events, drained], "", { refusals: [{ device: "a", key, value, code: "write-too-old" }] });

test("an edit may be refused as too old only if it was unanswered before its page could know of the new floor", () => {
  expect(tooOld(["a1"], online, offline("a1"), reaches(), forgets, online)).toBe("");
  expect(tooOld(["a1"], online, forgets, offline("a1"))).toBe("");
  expect(tooOld(["a1"], online, offline("a1"))).toBe("no-effect a1");
  expect(tooOld(["a1"], forgets, online, offline("a1"))).toBe("no-effect a1");
  expect(tooOld(["a1"], online, offline("a1"), drained, forgets)).toBe("no-effect a1");
  expect(tooOld(["a1"], online, forgets, done("a0", "delete"), offline("a1"))).toBe("no-effect a1");
  expect(found([online, call("a1", "pure"), forgets, rejected("a1", "write-too-old")], "")).toBe("");
  expect(found([online, call("a1", "pure"), rejected("a1", "write-too-old"), forgets], "")).toBe("no-effect a1");
});

test("an edit that was made offline, or behind an unanswered request, is not in doubt", () => {
  expect(tooOld(["a1"], reaches("a"), offline("a1"), forgets, online)).toBe("no-effect a1");
  expect(tooOld(["a1", "a2"], online, offline("a1"), offline("a2"), forgets)).toBe("no-effect a2");
  expect(tooOld(["a1", "a2"], online, call("a1", "pure"), offline("a2"), resolved("a1", false), forgets)).toBe("");
  expect(tooOld(["a1", "a2"], reaches(), offline("a1"), offline("a2"), online, forgets)).toBe("");
});

test.each(["put", "delete"] as const)("only a concurrent %s explains why an update is a sibling", (kind) => {
  const after = (id: string) => `${kind === "put" ? `${id} ` : ""}c1|a2`;
  expect(found([offline("b1", kind), done("a2"), done("c1")], after("b1"))).toBe("");
  expect(found([done("b1", kind), done("a2"), done("c1")], after("b1"))).toBe("displaced a2");
  expect(found([offline("a1", kind), done("a2"), done("c1")], after("a1"))).toBe("displaced a2");
  const log = logOf([done("b1", kind), done("a2"), done("c1")], after("b1"));
  expect(judge({ ...log, events: log.events.map((event) => ({ ...event, at: 0 })) }).findings).toEqual([]);
});

test("a put or delete that the final value does not descend from explains no sibling", () => {
  expect(found([done("c1"), offline("b1", "put"), done("a1")], "c1|a1|b1")).toBe("displaced a1");
  expect(found([done("c1"), offline("b1", "delete"), done("a1")], "c1|a1")).toBe("displaced a1");
});

test("an update that has timed out must take effect, unless a later write replaces it", () => {
  const timedOut = [call("a1", "pure"), rejected("a1", "timed-out", true), drained];
  expect(found([timedOut, done("b1", "put")], "b1")).toBe("");
  expect(found([done("b1", "put"), timedOut], "b1|a1")).toBe("no-effect a1");
});

/** Runs the test with the simulator's view of the disks, and without it as in real tabs. */
const withAndWithoutDisks = test.each([
  [
    "with",
    (id: string, hosts: string, reached = true) => [call(id, "pure"), ...stored(id, hosts), resolved(id, reached)],
  ],
  ["without", (id: string, _hosts: string, reached = true) => [call(id, "pure"), resolved(id, reached)]],
] as const);

withAndWithoutDisks("%s disks, a partition explains a conflict only with several devices on both sides", (_, on) => {
  const [split, healed] = [[network("ac", "bd"), aMinute, on("a1", "ac"), on("b1", "bd")], network("abcd")];
  expect(found([...split, healed], "b1|a1")).toBe("");
  expect(found([...split, healed], "b1")).toBe("missing a1");
  expect(found([...split, healed, aMinute, on("c1", "cd"), on("d1", "cd")], "a1 c1|a1 d1|b1")).toBe("displaced d1");
  for (const alone of ["a", "-a"]) {
    const events = [network(alone, "bcd"), aMinute, on("b1", "bd"), on("a1", "a", false), healed];
    expect(found(events, "a1|b1")).toBe("displaced b1");
    expect(found(events, "b1|a1")).toBe("no-effect a1");
  }
});

withAndWithoutDisks("%s disks, devices that were never online together may have a conflict", (_, on) => {
  const story = (ada: string) => [
    network("bc"),
    aMinute,
    on("b1", "bc"),
    network(ada),
    on("a1", "a", false),
    network("abc"),
  ];
  expect(found(story("a"), "b1|a1")).toBe("");
  expect(found(story("-a"), "b1|a1")).toBe("no-effect a1");
});

withAndWithoutDisks("%s disks, an edit is not saved while its device is cut off", (_, on) => {
  expect(found([network("-a", "bc"), on("a1", "a")], "a1")).toBe("not-saved a1");
  expect(found([network("-a", "bc"), on("a1", "a", false), drained], "a1")).toBe("not-saved a1");
  expect(found([network("-a", "bc"), on("a1", "a", false), aMinute, { ...drained, page: "x" }], "a1")).toBe(
    "not-saved a1",
  );
  expect(found([network("-a", "bc"), done("a1", "delete")], "")).toBe("not-saved a1");
  expect(found([network("-a", "bc"), on("b1", "bc")], "b1")).toBe("");
});

test("an edit that only its own device has stored is not saved, even on a healthy network", () => {
  expect(found([call("a1", "pure"), stored("a1", "a"), resolved("a1"), stored("a1", "b")], "a1")).toBe("not-saved a1");
});

test("the edit that explains a conflict need not be the first one in which the values differ", () => {
  const before = [
    call("b1", "pure"),
    stored("b1", "bd"),
    resolved("b1"),
    offline("a1"),
    closed,
    stored("a1", "c"),
    aMinute,
  ];
  const after = [call("c1", "pure"), ...stored("c1", "ac"), resolved("c1")];
  expect(found([...before, network("ac"), after], "a1 c1|b1")).toBe("");
  expect(found([...before, after], "a1 c1|b1")).toBe("displaced b1");
});

test("the result that a closed page has left must not hide an acknowledged edit", () => {
  const events = [network("-a", "bc"), aMinute, done("b1"), offline("a1"), closed, network("abc")];
  expect(found(events, "a1|b1")).toBe("displaced b1");
  expect(found(events, "b1 a1")).toBe("");
});

test("a hidden edit counts as missing unless a page was told", () => {
  const finals = [{ key, value: ["b1"], values: [["b1"], ["a1"]], announced: [] }];
  const puts = [done("a1", "put"), done("b1", "put")];
  expect(found(puts, "", { finals })).toBe("unannounced a1");
  expect(judge(logOf(puts, "", { finals })).totals.missing).toBe(1);
  expect(found([...puts, told("b", ["a1"], false)], "", { finals })).toBe("");
});

test("a writer that reads its key again must be told that its own edit is hidden", () => {
  const review = shows("a", ["b1"], { by: "review", values: [["b1"], ["a1"]] });
  const after = (event: EditEvent) => found([done("a1", "put"), done("b1", "put"), event, review], "b1|a1");
  expect(after(told("a", ["a1"]))).toBe("");
  expect(after(told("b", ["a1"]))).toBe("unannounced a1");
  expect(after(told("a", ["a1"], false))).toBe("not-own a1");
});

test("a put replaces a sibling only if its own page was told before the call", () => {
  const before = [done("b1"), done("c1"), shows("a", ["c1"])];
  expect(found([...before, told("a", ["b1"]), done("a1", "put")], "a1")).toBe("");
  expect(found([...before, told("c", ["b1"]), done("a1", "put"), told("a", ["b1"])], "a1")).toBe("missing b1");
});

test("a delete must not erase an edit that was waiting on an offline device", () => {
  const [waiting, returns] = [
    [network("-a", "bc"), offline("a1")],
    [network("abc"), stored("a1", "b")],
  ];
  expect(found([...waiting, done("b1", "delete"), aMinute, ...returns], "")).toBe("erased a1");
  expect(found([...waiting, ...returns, done("b1", "delete")], "")).toBe("");
});

test("a put may be hidden only by a write that its page did not have", () => {
  expect(found([offline("b1", "put"), done("a1", "put")], "b1|a1")).toBe("");
  expect(found([offline("b1", "put"), shows("a", ["b1"]), done("a1", "put")], "b1|a1")).toBe("displaced a1");
  expect(found([done("a1", "put"), shows("b", ["a1"]), offline("b1", "put"), done("c1")], "b1|a1 c1")).toBe("");
});

test("a delete must remove what its page had, unless a concurrent update has kept that", () => {
  const before = [aMinute, done("b1"), shows("a", ["b1"])];
  expect(found([...before, done("a1", "delete")], "b1")).toBe("no-effect a1");
  expect(found([...before, done("a1", "delete"), done("b2")], "b1 b2")).toBe("no-effect a1");
  expect(found([...before, offline("a1", "delete"), done("b2")], "b1 b2")).toBe("");
});

test("the result of a call must agree with what is stored", () => {
  expect(found([call("a1", "put"), rejected("a1")], "a1")).toBe("wrong-result a1");
  expect(found([call("a1", "put"), rejected("a1", "timed-out", true)], "a1")).toBe("");
  const without: EditEvent = { type: "resolved", key, id: "a1", reached: true, answered: [], value: [] };
  expect(found([call("a1", "pure"), without], "a1")).toBe("wrong-result a1");
});

test("items keep the order of one page's calls, and follow what was acknowledged", () => {
  expect(found([offline("a1"), offline("a2")], "a2 a1")).toBe("order a1");
  expect(found([done("a1"), done("b1")], "b1 a1")).toBe("order a1");
  expect(found([offline("a1"), done("b1")], "b1 a1")).toBe("");
});

test("a live value must not drop an acknowledged edit without a conflict", () => {
  const back = [shows("b", ["a1"]), shows("b", [])];
  expect(found([done("a1"), back], "a1")).toBe("steps-back a1");
  expect(found([done("a1"), back, told("b", ["a1"])], "a1")).toBe("");
  expect(found([offline("a1"), back], "a1")).toBe("");
});

test("at rest, every page reads and shows the final value", () => {
  const review = shows("b", ["a1"], { by: "review" });
  expect(found([done("a1"), shows("b", ["a1"]), review], "a1")).toBe("");
  expect(found([done("a1"), shows("b", []), review], "a1")).toBe("stale a1");
  expect(found([done("a1"), call("a2", "pure", true), resolved("a2"), review], "a1 a2")).toBe("stale a2");
});

test.each(["cleared", "no-default", "title"] as const)(
  "a %s update takes effect with the typed text, or rejects",
  (kind) => {
    expect(found([done("a1", kind)], "a1")).toBe("");
    expect(found([call("a1", kind), rejected("a1", "unrepeatable-update")], "")).toBe("");
    expect(found([call("a1", kind), run("a1", [], ""), resolved("a1"), shows("b", [""])], "a1")).toBe(
      "never-written a1",
    );
    expect(found([done("b1", kind), done("a1", kind)], "b1|a1")).toBe("displaced a1");
  },
);

test("a pure update is never unrepeatable, and a call may fail with the error that its function has thrown", () => {
  expect(found([call("a1", "pure"), rejected("a1", "unrepeatable-update")], "")).toBe("no-effect a1");
  expect(found([call("a1", "no-default"), { type: "threw", key, id: "a1" }, rejected("a1", "TypeError")], "")).toBe("");
});

test("a function may run after its call, but a different item from that run must not be stored or shown", () => {
  const events = [call("a1", "input"), run("a1", []), resolved("a1", false), run("a1", [], "a1~cleared")];
  expect(found(events, "a1")).toBe("");
  expect(found(events, "a1~cleared")).toBe("never-written a1");
  expect(found([...events, shows("b", ["a1~cleared"])], "a1")).toBe("never-written a1");
  expect(found(events, "a1 x")).toBe("never-written x");
});

test("the last update must take effect", () => {
  expect(found([call("a1", "pure", true), rejected("a1")], "")).toContain("unwritable a1");
});

test("the totals count each edit that succeeded once, and the story marks the missing one", () => {
  const log = logOf([done("a1"), done("a2", "put"), offline("b1", "put"), done("c1"), call("d1", "pure")], "a2|b1");
  const { totals, findings } = judge(log);
  expect(totals).toMatchObject({ shown: 1, replaced: 1, "announced as conflicts": 1, missing: 1 });
  expect(storyOf(log, findings[0]!)).toContain("   0.700 * c calls c1 (pure, k)");
});

test("the judge imports nothing of the store, and its pages import only the public types", () => {
  const importsOf = (name: string) =>
    readFileSync(new URL(name, import.meta.url), "utf8").match(/(?<=\b(from |import ?\(?)")[^"]+/g) ?? [];
  const files = new Set(["./judge.ts"]);
  for (const file of files) for (const name of importsOf(file)) files.add(name);
  expect([...files].filter((name) => !name.startsWith("./"))).toEqual([]);
  expect(importsOf("editing-page.ts")).toEqual(["../../../client/api.ts", "./edit-log.ts"]);
});

test("a put must replace what its page showed, but may leave what it was only told of", () => {
  expect(found([done("b1", "put"), shows("a", ["b1"]), done("a1", "put")], "a1|b1")).toBe("displaced b1");
  expect(found([done("b1", "put"), told("a", ["b1"]), done("a1", "put")], "a1|b1")).toBe("");
});

test("a device that only loses its replies may have saved an edit", () => {
  const groups = [{ hosts: ["a"], nodes: ["a"], hasServer: false, hasSignaling: false, maySend: true }];
  expect(found([{ type: "network", groups }, done("a1")], "a1")).toBe("");
});
