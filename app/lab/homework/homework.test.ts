/** Tests the formats of links and hand-ins, the seeds, the marks for assignments, and the rows of results. */

import { describe, expect, test } from "vitest";
import { decodeRun, encodeRun } from "../model/time/run-link.ts";
import { labPlaceIn } from "../place.ts";
import { reachOf } from "./address-reach.ts";
import { pack } from "./envelope.ts";
import { type Answer, findHandIns, readHandIn, writeHandIn } from "./hand-in.ts";
import {
  type Homework,
  decodeHomework,
  encodeHomework,
  fileNameOf,
  fragmentOfPage,
  idOf,
  lockOf,
  seedOf,
} from "./homework.ts";
import { markAssignment } from "./mark.ts";
import { type Entry, csvRowsOf, rowsOf } from "./results.ts";
import { isSameName } from "./student-names.ts";
import { TASK_KINDS, exerciseOf } from "./tasks.ts";
import { rightChoices, runFor } from "./testing/answers.ts";
import released from "./testing/release-0.4.0.json" with { type: "json" };

const homework: Homework = { lock: lockOf("key"), title: "Week 3", group: "Группа Б", tasks: ["owners", "counter"] };
const student = { name: '李明 "Li"', number: "007" };
const answers = { owners: { choices: ["a", "c"] }, counter: { source: "// größer > kleiner\r\nconst x = 1;" } };
const text = writeHandIn(homework, student, answers);
const read = (given: string) => findHandIns(given).map(readHandIn);

describe("a homework link", () => {
  const code = encodeHomework(homework);

  test("contains the whole homework, and survives a full stop after it", () => {
    expect(decodeHomework(`${code}.`)).toEqual(homework);
  });

  test("survives a line break anywhere, also in a quoted mail", () => {
    const link = fragmentOfPage("/do", homework);
    for (let at = 1; at < link.length; at++)
      for (const gap of ["%0D%0A", "%20", "\n> "])
        expect(labPlaceIn(link.slice(0, at) + gap + link.slice(at))).toEqual(labPlaceIn(link));
  });

  test("of 0.3.0 still opens if it has a task that is no longer offered", () => {
    expect(decodeHomework(encodeHomework({ ...homework, tasks: ["make-versions"] }))).toHaveProperty("tasks");
  });

  test("is refused if it is truncated, has another version or names an unknown task", () => {
    const problemOf = (given: string) => (decodeHomework(given) as { problem: string }).problem;
    for (let end = 0; end < code.length; end++) expect(problemOf(code.slice(0, end))).toMatch(/incomplete/);
    expect(problemOf(`2${code.slice(1)}`)).toMatch(/newer version/);
    expect(problemOf(encodeHomework({ ...homework, tasks: ["paxos"] }))).toMatch(/newer version/);
  });

  test("can name every task, because no two share an id", () => {
    const tasks = TASK_KINDS.flatMap((kind) => kind.tasks.map(({ id }) => id));
    expect(decodeHomework(encodeHomework({ ...homework, tasks }))).toMatchObject({ tasks });
  });

  test("is known to be out of reach on loopback and private addresses", () => {
    expect(["localhost", "127.0.0.1", "[::1]"].map(reachOf)).toEqual(Array(3).fill("computer"));
    for (const host of ["192.168.1.5", "10.0.0.2", "172.31.0.1", "[fd00::5]", "laptop.local", "laptop"])
      expect(reachOf(host), host).toBe("network");
    for (const host of ["example.org", "172.32.0.1", "10.example.org", "[2001:db8::1]"])
      expect(reachOf(host), host).toBe("public");
  });
});

describe("a student's seed", () => {
  test("depends on the number, the group and the lock, but not on how the number is typed", () => {
    const seed = seedOf(homework, "s007");
    expect(seedOf(homework, " S ００７")).toBe(seed);
    expect(seedOf(homework, "s7")).not.toBe(seed);
    expect(seedOf({ ...homework, group: "A" }, "s007")).not.toBe(seed);
    expect(seedOf({ ...homework, lock: lockOf("own key") }, "s007")).not.toBe(seed);
  });

  test("has 32 bits and opens no practice page", () => {
    for (let number = 0; number < 200; number++) {
      const seed = seedOf(homework, String(number));
      expect(seed >>> 0).toBe(seed);
      expect(labPlaceIn(`#/lab/assignment/owners?seed=${seed}&answers`)).toBeUndefined();
    }
  });
});

describe("a hand-in", () => {
  const whole = { ...student, homework: idOf(homework), answers: new Map(Object.entries(answers)), ignored: [] };

  test.each<[string, string]>([
    ["unchanged", text],
    ["with a byte order mark and CRLF", `\uFEFF${text.replaceAll("\n", "\r\n")}`],
    ["in UTF-16LE", Buffer.from(`\uFEFF${text}`, "utf16le").toString()],
    ["in UTF-16BE", Buffer.from(`\uFEFF${text}`, "utf16le").swap16().toString()],
    ["quoted twice in a mail", `Dear lecturer,\n${text.replace(/^/gm, "> > ")}\nRegards`],
    ["wrapped within its markers", text.replace(/.{11}/g, "$&\n")],
    ["on one line with no-break spaces", text.replaceAll("\n", "\u00A0")],
    ["as quoted-printable", text.replace(/.{40}/g, "$&=\r\n").replaceAll("]", "]=20")],
    ["as HTML", `<p>${text.replaceAll("\n", '<br class="x">&gt;&nbsp;')}</p>`],
  ])("is read %s", (_, given) => expect(read(given)).toMatchObject([whole]));

  test("is never misread when any one character is changed", () => {
    const [block] = findHandIns(text);
    for (let i = 0; i < block!.length; i++) {
      const changed = block!.slice(0, i) + (block![i] === "A" ? "B" : "A") + block!.slice(i + 1);
      const readings = read(changed);
      expect(readings).toHaveLength(1);
      if (!("problem" in readings[0]!)) expect(readings[0]).toMatchObject(whole);
    }
  });

  test("that is truncated says whose it is, and does not affect its neighbours in a pasted text", () => {
    expect(read(text.slice(0, -60) + text + text.slice(-60))).toMatchObject([
      { ...student, problem: expect.stringMatching(/end is missing/) as string },
      whole,
      { name: "", problem: expect.stringMatching(/beginning is missing/) as string },
    ]);
  });

  test("of another version, or with other content, is reported as such", () => {
    expect(read(text.replace("HAND-IN-1", "HAND-IN-2"))[0]).toHaveProperty("problem", expect.stringMatching(/newer/));
    for (const content of [null, [], { ...student, answers: 1 }])
      expect(read(`[TABRING-HAND-IN-1]${pack(content)}`)[0]).toHaveProperty("problem", expect.stringMatching(/Edited/));
  });

  test("has a file name without characters that Windows forbids", () => {
    expect(fileNameOf(["hand-in", "12/3", "週: 3?"], "txt")).toBe("hand-in-12-3-週-3.txt");
  });
});

describe("marking", () => {
  const seed = seedOf(homework, "1");
  const mark = (task: string, answer: Answer) => markAssignment({ task, seed, answer });

  test("gives a point for the right choices only", () => {
    const { choices } = rightChoices("owners", seed);
    expect(mark("owners", { choices }).points).toBe(1);
    expect(mark("owners", { choices: choices.slice(1) }).points).toBe(0);
    expect(mark("owners", { choices: [choices.join(" ")] })).toMatchObject({ points: 0, isNoted: true });
  });

  test("gives a point for a run only if it is the student's own, unaltered, and reaches the goal", () => {
    const own = runFor("stale-read", seed);
    const { run, position } = decodeRun(own.run);
    const options = { ...run.options, parameters: { ...run.options.parameters, r: 1 } };
    expect(mark("stale-read", own).points).toBe(1);
    for (const [answer, reason] of [
      [runFor("stale-read", seedOf(homework, "2")), /different cluster/],
      [{ run: encodeRun({ run: { ...run, options }, position }) }, /different cluster/],
      [{ run: own.run.slice(0, -5) }, /not a valid run/],
      [{ choices: ["done"] }, /wrong kind of answer/],
    ] as [Answer, RegExp][])
      expect(mark("stale-read", answer)).toMatchObject({ points: 0, summary: expect.stringMatching(reason) as string });
    expect(mark("stale-read", runFor("stale-read", seed, false))).toMatchObject({ points: 0, isNoted: false });
  });

  test("leaves the total empty if the lecturer's page could not mark an answer", () => {
    const marks = {
      owners: { points: 1, summary: "" },
      counter: { points: undefined, summary: "Not marked.", isNoted: true },
    } as const;
    const entry: Entry = { id: "1", from: "a.txt", addedAtMs: 0, content: { block: findHandIns(text)[0]! }, marks };
    const [, row] = csvRowsOf(homework, rowsOf(homework, [entry]));
    expect(row!.slice(3, 7)).toEqual([1, "", "", expect.stringMatching(/Not marked/)]);
  });
});

describe("the results", () => {
  const entryOf = (from: string, given: string, points: 0 | 1, sentAtMs?: number): Entry => {
    const marks = { owners: { points, summary: "" }, counter: { points, summary: "" } };
    return { id: from, from, addedAtMs: 0, sentAtMs, content: { block: findHandIns(given)[0]! }, marks };
  };
  const at = (atMs?: number, who = student) => writeHandIn(homework, who, answers, atMs);
  const counted = (...entries: Entry[]) => rowsOf(homework, entries).filter(({ counts }) => counts);

  test("count a student's latest hand-in, in whichever order they were added, and name the other totals", () => {
    const entries = [entryOf("late", at(2e12), 1), entryOf("early", at(1e12, { ...student, name: "Li" }), 0)];
    for (const order of [entries, entries.toReversed()])
      expect(counted(...order)).toMatchObject([
        { entry: { from: "late" }, total: 2, notes: ["Of 2 hand-ins, the latest counts. Otherwise: 0 as Li."] },
      ]);
    expect(csvRowsOf(homework, counted(...entries))[1]!.at(-1)).toMatch(/^2033-05-1\d \d\d:\d\d$/);
  });

  test("order hand-ins of 0.3.0 by their mails, or else as they were added", () => {
    const second = writeHandIn(homework, student, { owners: answers.owners });
    expect(counted(entryOf("a", at(), 0, 2e12), entryOf("b", second, 1, 1e12))[0]!.entry.from).toBe("a");
    expect(counted(entryOf("a", at(), 0), entryOf("b", second, 1))[0]!.entry.from).toBe("b");
  });

  test("have one row for a student with a damaged hand-in, and none for a copy or another homework", () => {
    const damaged = entryOf("damaged", at(3e12).slice(0, -60), 0);
    const foreign = entryOf("foreign", writeHandIn({ ...homework, group: "A" }, { name: "B", number: "8" }, {}), 0);
    expect(counted(damaged, foreign)).toMatchObject([{ number: "007", total: undefined }]);
    expect(counted(entryOf("whole", at(1e12), 1), entryOf("copy", at(1e12), 1), damaged)).toMatchObject([
      { entry: { from: "whole" }, total: 2, notes: ["Another hand-in with this number is damaged."] },
    ]);
  });
});

test("a link and a hand-in of 0.4.0 keep their seed and their exercise, which no list offers", () => {
  const old = decodeHomework(released.link.split("set=")[1]!) as Homework;
  expect(old.tasks.map(exerciseOf)).toEqual(["first-dynamo"]);
  expect(seedOf(old, "007")).toBe(released.seed);
  expect(read(released.handIn)).toMatchObject([{ homework: idOf(old) }]);
  const offered = TASK_KINDS.flatMap(({ tasks }) => tasks.map(({ id }) => exerciseOf(id)));
  expect(offered.filter((id) => id?.endsWith("-dynamo"))).toEqual(["small-dynamo"]);
});

test("a hand-in with a classmate's number does not replace the classmate's own, and is pointed out", () => {
  const [own, typo] = ["Zoe van Dam", "Bo Li"].map((name, i) => {
    const block = findHandIns(writeHandIn(homework, { name, number: "007" }, answers))[0]!;
    return { id: name, from: `${i}.txt`, addedAtMs: i, content: { block } };
  });
  const roster = [{ number: "007", name: "Dam, Zoë" }];
  const note = "On the roster, this number belongs to Dam, Zoë.";
  const rows = rowsOf(homework, [own!, typo!], roster);
  expect(rows.filter(({ counts }) => counts).map(({ name }) => name)).toEqual(["Zoe van Dam"]);
  expect(rows.find(({ counts }) => !counts)!.notes).toContain(note);
  expect(rowsOf(homework, [typo!], roster)).toMatchObject([{ notes: [note] }]);
});

test("a roster adds the students who sent nothing, and points out those who are not on it", () => {
  const entry = { id: "a", from: "a.txt", addedAtMs: 1, content: { block: findHandIns(text)[0]! } };
  expect(rowsOf(homework, [entry], [{ number: "00 7", name: "Li" }])).toMatchObject([{ notes: [] }]);
  expect(rowsOf(homework, [entry], [{ number: "8", name: "Bo" }])).toMatchObject([
    { number: "007", notes: ["Not on the roster."] },
    { name: "Bo", total: 0, counts: true },
  ]);
});

test.each([
  ["Anna M.", "Meier, Anna", true],
  ["A. Meier", "Anna Maria Meier", true],
  ["Anna", "Anna Meier", true],
  ["王 伟", "伟 王", true],
  ["Anna S.", "Meier, Anna", false],
  ["Anna A.", "Anna Schmidt", false],
  ["Max M.", "Mia M.", false],
  ["Max Müller", "Mia M.", false],
])("%s and %s are one student: %s", (a, b, expected) => {
  expect([isSameName(a, b), isSameName(b, a)]).toEqual([expected, expected]);
});

test("a mistyped number takes nothing from its owner, and the lecturer can assign the hand-in", () => {
  const [own, typo] = ["Anna Meier", "Anna Schmidt"].map((name, i): Entry => {
    const block = findHandIns(writeHandIn(homework, { name, number: "007" }, answers, i))[0]!;
    return { id: name, from: name, addedAtMs: i, content: { block } };
  }) as [Entry, Entry];
  const counted = (entries: Entry[], roster?: (typeof student)[]) =>
    rowsOf(homework, entries, roster).flatMap(({ counts, number, entry }) => (counts ? `${number} ${entry.from}` : []));
  expect(counted([own, typo])).toEqual(["007 Anna Meier", "007 Anna Schmidt"]);
  const roster = [
    { number: "007", name: "Meier, Anna" },
    { number: "008", name: "Schmidt, Anna" },
  ];
  expect(counted([typo], roster)).toEqual(["007 ", "008 "]);
  expect(counted([own, { ...typo, assignedTo: "008" }], roster)).toEqual(["007 Anna Meier", "008 Anna Schmidt"]);
});
