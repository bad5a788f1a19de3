import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../src/client/api.ts";
import { testCluster } from "../../src/testing.ts";
import { ballotOf } from "./ballots.ts";
import { NOTHING_HELD } from "./class-record.ts";
import { desk } from "./desk.svelte.ts";
import { PupilState, type PupilWork } from "./pupil-state.svelte.ts";
import { type Pupil, answered, mergePupil, nameIn, toldApart } from "./pupil.ts";
import { CALL_MS, SILENT_CALLS_MAX } from "./roll-call.ts";
import { forcedRound, withRevealed } from "./rounds.ts";
import { taskNamed, taskOfQuestion } from "./tasks.ts";
import { TeacherState } from "./teacher-state.svelte.ts";

const TASK = "#/lab/assignment/owners?seed=1";
const LESSON = "#/lab/lesson/quorums";
const ADA: Pupil = { id: "a", name: "Ada", stamp: 1, answers: [] };

test("names are taken as people type them, but not without a letter", () => {
  for (const name of ["Zoë O’Neil", "李明", "محمد", "अनु", "<b>Al</b>"]) expect(nameIn(` ${name}\n`)).toBe(name);
  expect(nameIn("Zoe\u0308 \u00a0\u202eK.")).toBe("Zoë K.");
  for (const name of ["", " \u200b", "?!", "a".repeat(41)]) expect(nameIn(name)).toBeUndefined();
});

test("students with one name are numbered in the order in which they took it", () => {
  const pupils = ["Ada", "Ada (2)", "ada"].map((name, stamp) => ({ ...ADA, id: `${stamp}`, name, stamp }));
  expect(toldApart(pupils.reverse()).map(({ name }) => name)).toEqual(["Ada", "Ada (2)", "ada (3)"]);
});

test("versions of a student merge to the last one, in any order and with a clock that goes back", async () => {
  const step = fc.tuple(fc.constantFrom("x", "y"), fc.subarray(["a", "b"]), fc.nat(9));
  const clock = vi.spyOn(Date, "now");
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const versions = [ADA];
      for (const [task, answer, time] of steps) {
        clock.mockReturnValue(time);
        const next = answered(versions[0]!, task, answer);
        expect(next.answers.filter((each) => each.task === task)).toMatchObject([{ answer }]);
        expect(answered(next, task, answer)).toBe(next);
        versions.unshift(next);
      }
      expect(mergePupil([...versions, ...versions])).toEqual(versions[0]);
    }),
  );
});

/** Stores 0 and 1 are members, and 2 is a phone. */
async function classroom() {
  const cluster = await testCluster(2);
  const phone = await cluster.add({ light: true });
  const stop = new AbortController();
  onTestFinished(async () => {
    stop.abort();
    await cluster.close();
  });
  const device = { work: { pupil: ADA, confirmed: [] } as PupilWork };
  const open = (store: Store): PupilState => {
    const state = new PupilState(device.work, (work) => (device.work = work));
    state.attend(store, stop.signal);
    return state;
  };
  const teach = () => new TeacherState(cluster.stores[0]!, stop.signal);
  const until = (teacher: TeacherState | undefined, isSo: () => boolean) =>
    vi.waitUntil(
      async () => {
        teacher?.call();
        await cluster.pass(CALL_MS);
        return isSo();
      },
      { timeout: 60_000, interval: 5 },
    );
  return { cluster, phone, open, teach, until };
}

test("an answer waits through a cut and a reload, and has arrived only when the teacher has it", async () => {
  const { cluster, phone, open, teach, until } = await classroom();
  cluster.cut([2]);
  open(phone).answer(TASK, ["b"]);
  const ada = open(await cluster.restart(2));
  expect(ada.backlog).toBe("waiting");
  cluster.heal();
  await until(undefined, () => ada.backlog === "stored");
  const teacher = teach();
  await until(teacher, () => ada.deliveryOf(TASK) === "arrived");
  expect(teacher.pupils).toMatchObject([{ name: "Ada", answers: [{ task: TASK, answer: ["b"], tries: 1 }] }]);
  expect(teacher.present).toEqual(["a"]);
  cluster.cut([2]);
  for (let i = 0; i <= SILENT_CALLS_MAX; i++) teacher.call();
  expect(teacher.present).toEqual([]);
});

test("an answer arrives although the only node that stored it is gone, and the class goes on", async () => {
  const { cluster, phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), open(phone)];
  cluster.cut([0]);
  ada.answer(TASK, ["b"]);
  await until(teacher, () => ada.backlog === "stored");
  expect(teacher.pupils).toEqual([]);
  cluster.cut([1]);
  await until(teacher, () => ada.deliveryOf(TASK) === "arrived");
  expect(await teacher.set({ frozen: true })).toBe(true);
  await until(undefined, () => ada.now?.frozen === true);
  await cluster.restart(0);
  const tomorrow = teach();
  await until(undefined, () => tomorrow.now.frozen && tomorrow.pupils[0]?.answers.length === 1);
});

test("the teacher sees the task and the answers that the first release has stored", async () => {
  const { phone, teach, until } = await classroom();
  const now = { n: 3, frozen: false, on: { place: TASK, title: "Whose key is it? (number 1)" } };
  await phone.bucket("class").put("now", now);
  await phone.bucket("class").put("answers", [{ pupil: "ben", assignment: "owners", seed: 1, answer: ["c"], n: 1 }]);
  const teacher = teach();
  await until(teacher, () => teacher.pupils.length > 0 && teacher.now.n > 0);
  expect(teacher.now).toEqual(now);
  expect(teacher.pupils).toMatchObject([{ name: "ben", answers: [{ task: TASK, answer: ["c"] }] }]);
});

test("a held result stays held through a reload and a stop, and is released round by round", async () => {
  const { cluster, phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), open(phone)];
  await teacher.holdBack(true);
  await teacher.give({ place: LESSON, title: "Quorums" });
  await teacher.set({ frozen: true });
  await until(teacher, () => ada.now?.frozen === true);
  desk.pupil = open(await cluster.restart(2));
  const held = () => [desk.holds(LESSON, 0), desk.holds(LESSON, 1), desk.holds(TASK, 0)];
  expect(desk.pupil.now).toBeUndefined();
  expect(held()).toEqual([true, true, false]);
  await teacher.reveal(0);
  await until(teacher, () => !held()[0]);
  expect(held()).toEqual([false, true, false]);
  await teacher.give({ place: TASK, title: "Owners" });
  await until(teacher, () => held()[2]!);
  expect(held()).toEqual([false, false, true]);
});

test("the round reaches a phone that was cut off and a second tab, and a skipped round stays held", async () => {
  const { cluster, phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), (desk.pupil = open(phone))];
  await teacher.holdBack(true);
  await teacher.give({ place: LESSON, title: "Quorums" });
  cluster.cut([2]);
  await teacher.ask(1);
  await teacher.reveal(1);
  cluster.heal();
  const second = teach();
  await until(teacher, () => ada.hold?.opened !== undefined && second.isRevealed(1) && teacher.present.length > 0);
  expect([ada.hold?.round, second.round]).toEqual([1, 1]);
  expect([desk.holds(LESSON, 0), desk.holds(LESSON, 1), ada.hold?.revealed]).toEqual([true, false, 0]);
});

test("a vote does not count after its round was revealed, until the task is given again", async () => {
  const { phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), (desk.pupil = open(phone))];
  await until(teacher, () => teacher.list !== "loading");
  await teacher.give({ place: LESSON, title: "Quorums" });
  await teacher.reveal(0);
  await until(teacher, () => ada.hold?.revealed === 1);
  desk.vote(LESSON, 0, "failed");
  await teacher.give({ place: TASK, title: "Owners" });
  await until(teacher, () => ada.hold?.place === TASK);
  desk.vote(LESSON, 0, "failed");
  desk.vote(LESSON, 1, "stale");
  expect([desk.voteIn(LESSON, 0), desk.voteIn(LESSON, 1)]).toEqual([undefined, "stale"]);
  await teacher.give({ place: LESSON, title: "Quorums" });
  await until(teacher, () => ada.hold?.place === LESSON);
  desk.vote(LESSON, 0, "failed");
  expect(desk.voteIn(LESSON, 0)).toBe("failed");
});

test("a student is kept from held results, and is not left at a held round that the class has skipped", () => {
  const hold = withRevealed({ ...NOTHING_HELD, isOn: true, round: 1 }, 1);
  expect([0, 1, 2, 3].map((round) => forcedRound(hold, round, false))).toEqual([1, undefined, undefined, 2]);
  expect([1, 2].map((round) => forcedRound(hold, round, true))).toEqual([undefined, 2]);
  expect(forcedRound({ ...hold, isOn: false }, 3, true)).toBeUndefined();
});

test("a teacher's question outlasts the page, and phones get its answer only when it is revealed", async () => {
  const { phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), open(phone)];
  const poll = { text: "Which?", choices: ["CP", "AP"] };
  const task = taskOfQuestion({ ...poll, right: 1 });
  await teacher.give(task);
  await until(teacher, () => ada.hold?.place === task.place);
  expect(ada.hold?.question).toEqual(poll);
  const tomorrow = teach();
  await until(tomorrow, () => tomorrow.questions.has(task.place) && tomorrow.now.n > 0);
  await tomorrow.reveal(0);
  await until(tomorrow, () => ada.hold?.question?.right === 1);
});

test("a failing history reaches the teacher for the current task only, and a damaged one does no harm", async () => {
  const { phone, open, teach, until } = await classroom();
  const [teacher, task] = [teach(), taskNamed("counter")!];
  const ada = (desk.pupil = open(phone));
  await phone.bucket("histories").put("a", "damaged");
  await teacher.give(task);
  await until(teacher, () => ada.hold?.place === task.place);
  desk.handInCheck(task.place, "failed", "wanted");
  desk.handInCheck(task.place, "failed", "x".repeat(300_000));
  desk.handInCheck(taskNamed("merge-carts")!.place, "failed", "private");
  await until(teacher, () => teacher.pupils.some((pupil) => teacher.historyOf(pupil) !== undefined));
  expect(teacher.historyOf(teacher.pupils[0]!)).toBe("wanted");
  await teacher.give(taskNamed("merge-carts"));
  expect(teacher.historyOf(teacher.pupils[0]!)).toBeUndefined();
});

test("a second group starts empty, and the first one keeps its students and answers", async () => {
  const { cluster, phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), open(phone)];
  ada.answer(TASK, ["b"]);
  await until(teacher, () => ada.deliveryOf(TASK) === "arrived");
  await teacher.startGroup("Tuesday");
  expect(teacher.pupils).toEqual([]);
  await until(teacher, () => ada.otherGroup?.name === "Tuesday");
  ada.answer(TASK, ["c"]);
  await cluster.stores[1]!.bucket("pupils").put("b", { ...ADA, id: "b", stamp: 2 });
  const tomorrow = teach();
  await until(tomorrow, () => tomorrow.everyone.length === 2 && tomorrow.groups.length === 2);
  const record = () => tomorrow.groups.map((group) => [group.name, tomorrow.studentsOf(group)]);
  const first = ["Group 1", [{ id: "a", name: "Ada", answers: [{ answer: ["b"] }] }]];
  const second = ["Tuesday", [{ id: "b", name: "Ada", answers: [] }]];
  expect(record()).toMatchObject([second, first]);
  await tomorrow.teachGroup(tomorrow.groups[1]!);
  expect(record()).toMatchObject([first, second]);
  await until(tomorrow, () => ada.otherGroup === undefined);
});

test("students whom an earlier release hid become one group, however often that is repeated", async () => {
  const { cluster, teach, until } = await classroom();
  for (const id of ["a", "b"]) await cluster.stores[1]!.bucket("pupils").put(id, { ...ADA, id });
  for (const teacher of [teach(), teach()]) {
    await until(teacher, () => teacher.list === "live" && teacher.everyone.length === 2);
    expect(await teacher.adoptHidden(["a"])).toBe(true);
    expect(teacher.groups.map((group) => [group.name, teacher.studentsOf(group)])).toMatchObject([
      ["Group 1", [{ id: "b", name: "Ada" }]],
      ["Earlier groups", [{ id: "a", name: "Ada" }]],
    ]);
  }
});

test.each(["room", "counter"])("the task %s is stored as it is given, and read as 0.6.0 stored it", async (id) => {
  const { phone, open, teach, until } = await classroom();
  const on = taskNamed(id)!;
  const wrapped = { place: `#/lab/lessons?task=${on.place.slice(1)}`, title: `Reload this page for: ${on.title}` };
  await phone.bucket("class").put("now", { n: 1, frozen: false, on: wrapped });
  const [teacher, ada] = [teach(), open(phone)];
  await until(undefined, () => teacher.now.n > 0 && ada.now !== undefined);
  expect([teacher.now.on, ada.now?.on]).toEqual([on, on]);
  await teacher.give(on);
  await until(teacher, () => ada.now?.n === teacher.now.n);
  expect((await phone.bucket("class").get("now")).value).toEqual({ n: teacher.now.n, frozen: false, on });
});

test("a vote from a phone that missed the reveal does not count, also after the teacher reloads", async () => {
  const { cluster, phone, open, teach, until } = await classroom();
  const [teacher, ada] = [teach(), open(phone)];
  await until(teacher, () => teacher.list !== "loading");
  await teacher.give({ place: LESSON, title: "Quorums" });
  ada.answer(LESSON, ["ok"]);
  await until(teacher, () => ada.deliveryOf(LESSON) === "arrived");
  cluster.cut([2]);
  await teacher.reveal(0);
  ada.answer(LESSON, ["failed"]);
  cluster.heal();
  await until(teacher, () => ada.isLate(LESSON, 0));
  await cluster.restart(0);
  const reloaded = teach();
  await until(reloaded, () => reloaded.list !== "loading");
  const counted = () => ballotOf(reloaded.pupils[0]!, LESSON, 0)?.last;
  expect(counted()).toEqual(["ok"]);
  await reloaded.give({ place: LESSON, title: "Quorums" });
  expect(counted()).toEqual(["failed"]);
});
