import { expect, test } from "vitest";
import { assignFiles } from "./hand-ins.ts";

const ROSTER = [
  { number: "1001", name: "Zoë van Dam", aliases: ["zdam@example.org"] },
  { number: "2027", name: "Ann Lee", aliases: [] },
  { number: "100", name: "Mary Ann Lee", aliases: [] },
  { number: "2", name: "李明", aliases: [] },
  { number: "555", name: "李明", aliases: ["Participant 77"] },
];

/** The file of each student who has handed something in, or "doubt". */
function assigned(...paths: string[]) {
  const found = paths.map((path) => ({ path }));
  const { handIns, others } = assignFiles(found, "register", ROSTER);
  expect([...handIns, ...others].flatMap(({ file }) => file ?? []).sort()).toEqual(paths.toSorted());
  const present = handIns.filter(({ file, doubt }) => file ?? doubt);
  return Object.fromEntries(present.map(({ student, file }) => [student.number, file ?? "doubt"]));
}

test.each([
  ["week 2/1001.JS.txt", "1001"],
  ["100 (1).js", "100"],
  ["register-zdam/src/node.js", "1001"],
  ["Zoe\u0308 van Dam_2027_assignsubmission_file_/a.js", "1001"],
  ["vandamzoe_LATE_4321_987654_solution-2.js", "1001"],
  ["Week 2_zdam_attempt_2027-01-02-10-00-00_a.js", "1001"],
  ["100-555 - Zoë van Dam - Jan 2, 2027 1030 AM - a.js", "1001"],
  ["mary-ann-lee.js", "100"],
  ["李明_77_assignsubmission_file/a.js", "555"],
  ["2_李明.js", "2"],
])("%s belongs to %s", (path, number) => {
  expect(assigned(path)).toEqual({ [number]: path });
});

test("a part of a number or of a platform's name matches nobody", () => {
  expect(assigned("10011.js", "Jo Ann Lee_9_assignsubmission_file/a.js")).toEqual({});
});

test("the solution is found among a student's other files", () => {
  const others = ["1001/broadcast/solution.js", "1001/register/try.js", "1001/notes.pdf", "__MACOSX"];
  expect(assigned("1001/register/solution.js", ...others)).toEqual({ 1001: "1001/register/solution.js" });
});

test("two students for a file, two versions and an archive are left to the lecturer", () => {
  expect(assigned("李明.js")).toEqual({ 2: "doubt", 555: "doubt" });
  expect(assigned("1001 Ann Lee.js")).toEqual({ 1001: "doubt", 2027: "doubt" });
  for (const other of ["1001/solution (1).js", "1001.js", "1001/final.zip"])
    expect(assigned("1001/solution.js", other), other).toEqual({ 1001: "doubt" });
  expect(assigned("1001.zip")).toEqual({ 1001: "doubt" });
});
