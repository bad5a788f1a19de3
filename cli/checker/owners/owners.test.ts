import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { readRoster } from "../../../app/lab/homework/roster.ts";
import { assignFiles } from "../hand-ins.ts";

const GITHUB = "identifier,github_username,github_id,name";
const CLASS = `Student number,Name,Username
1001,Zoë van Dam,zdam
2027,Ann Lee,alee
101,Ana Lopez,sam
1004,Jean-Luc Roy-Petit,jroy
1005,Ada,ada5`;

/** Each student's file or "doubt", and the files without a certain owner, which make the command exit with 7. */
function assigned(roster: string, paths: readonly string[], folder?: string) {
  const found = paths.map((path) => ({ path }));
  const { handIns, others } = assignFiles(found, "register", readRoster(Buffer.from(roster)).students, folder);
  const present = handIns.filter(({ file, doubt }) => file ?? doubt);
  const students = Object.fromEntries(
    present.map(({ student, file }) => [student.number || student.name, file ?? "doubt"]),
  );
  return { students, unmatched: others.filter(({ unmatched }) => unmatched).map(({ file }) => file) };
}

/** The paths are given by their owners, and all must be marked. */
function expectOwners(roster: string, students: Record<string, string>, folder?: string): void {
  expect(assigned(roster, [...new Set(Object.values(students))], folder)).toEqual({ students, unmatched: [] });
}

describe("with a roster of GitHub Classroom", () => {
  test.each(["Ada", "Ada Wong"])(
    "the profile name %s gets no repository, and an unlinked student gets no 0",
    (name) => {
      const path = "lab-1-ada-wong/solution.js";
      expect(assigned(`${GITHUB}\n1001,lovelace,101,${name}\n1002,,,`, [path])).toEqual({
        students: { 1002: "doubt" },
        unmatched: [path],
      });
    },
  );

  const SAMS = `${GITHUB}\n1,sam,11,Sam Lee\n2,sam-lee,12,Sam\n3,lee,13,\n4,SamLee,14,\n2027,x,15,`;

  test.each(["lab-1-", "ds-2027-quorums-", "quorums-submissions/quorums-", ""])(
    "users whose names contain each other get their own repositories with the prefix %j",
    (prefix) => {
      const users = ["sam", "sam-lee", "lee", "samlee"];
      expectOwners(SAMS, Object.fromEntries(users.map((user, i) => [i + 1, `${prefix}${user}/src/solution.js`])));
    },
  );

  test("the folder of `gh classroom clone` names the assignment, even of a single repository", () => {
    expectOwners(SAMS, { 3: "quorums-lee/solution.js" }, "quorums-submissions");
    expect(assigned(SAMS, ["quorums-lee/solution.js"]).students).toEqual({ 3: "doubt" });
  });

  test.each(["sam-wu", "jo-lee", "sam-2", "final-sam"])("the repository of the stranger %s is not marked", (user) => {
    const [own, other] = ["lab-1-x/solution.js", `lab-1-${user}/solution.js`];
    const { students, unmatched } = assigned(SAMS, [own, other]);
    expect([Object.values(students).filter((file) => file !== "doubt"), unmatched]).toEqual([[own], [other]]);
  });

  test("every member of a team gets the team's repository", () => {
    const roster = `${GITHUB},group_name\n1,sam,11,,Team Sam\n2,lee,12,,Team Sam\n3,jo,13,,lee's crew\n4,al,14,,`;
    const [first, second] = ["quorums-team-sam/solution.js", "quorums-lee-s-crew/solution.js"];
    expectOwners(roster, { 1: first, 2: first, 3: second });
  });

  test("an unlinked student whose identifier is a long name stays on the roster", () => {
    expect(readRoster(Buffer.from(`${GITHUB}\nAna Maria Lopez,,,`)).students).toHaveLength(1);
  });

  test("one identifier with two accounts is refused", () => {
    expect(() => readRoster(Buffer.from(`${GITHUB}\n1,sam,11,\n1,lee,12,`))).toThrow(/Line 3.*again/);
  });
});

describe("in Moodle's group folders", () => {
  const folder = (name: string, id = 1206) => `${name}_${id}_assignsubmission_file/solution.js`;

  test.each(["Group A", "Team 3-b", "Default group", "Night-Owls", "Ann Lee"])("the group %s is ignored", (group) => {
    expectOwners(CLASS, { 101: folder(`${group}-Ana Lopez`), 1004: folder(`${group}-Jean-Luc Roy-Petit`, 7) });
  });

  test("a group of one is recognised by its name or by the other folders", () => {
    expectOwners(CLASS, { 101: folder("Group A-Ana Lopez"), 2027: folder("Owls-Ann Lee", 7) });
  });

  test.each(["Mary-Ann Lee", "Group A-Mary-Ann Lee"])("%s is not taken for Ann Lee", (name) => {
    expect(assigned(CLASS, [folder(name)])).toEqual({ students: { 2027: "doubt" }, unmatched: [folder(name)] });
  });

  test("a folder that has only the group's name belongs to the members on the roster", () => {
    expectOwners("ID,Group\n1,Owls\n2,Owls\n3,Larks", { 1: folder("Owls"), 2: folder("Owls") });
  });

  test("a namesake with another participant's number is not marked", () => {
    const roster = "Identifier,Full name\nParticipant 1,Ann Lee\nParticipant 2,Ana Lopez";
    const { students } = assigned(roster, [folder("Ann Lee", 9), folder("Ana Lopez", 2)]);
    expect(students).toEqual({ "Participant 1": "doubt", "Participant 2": folder("Ana Lopez", 2) });
  });
});

test.each([
  "Ada.js",
  "ada-wong.js",
  "Jo Ann Lee.js",
  "Ann Lee-Smith/solution.js",
  "lab-1-sam-lee/solution.js",
  "sam_lee.js",
  "lab-2027-stranger/solution.js",
  "cs-101-stranger.js",
  "2027-01-05 stranger.js",
  "stranger 10-01.js",
  "2027/stranger.js",
  "Jo Stranger/1001.js",
  "Jo Stranger/thanks to/Ann Lee.js",
  "strangerjo_1001_987654_solution.js",
  "Week 2_jo_sam_attempt_2027-01-02-10-00-00_a.js",
])("%s is given to nobody, and is reported", (path) => {
  const { students, unmatched } = assigned(CLASS, [path]);
  expect([Object.values(students).filter((file) => file !== "doubt"), unmatched]).toEqual([[], [path]]);
});

test("a file that mentions a classmate does not take that classmate's mark away", () => {
  const students = { 1001: "1001/solution.js", 2027: "Ann Lee/solution.js" };
  const stray = "1001/Ann Lee.js";
  expect(assigned(CLASS, [...Object.values(students), stray])).toEqual({ students, unmatched: [stray] });
});

test("a stranger's folder is not taken for a tutor's because its tests are numbered like students", () => {
  const paths = ["3/solution.js", ...["solution.js", "test/1.js", "test/2.js"].map((path) => `Jo Stranger/${path}`)];
  expect(assigned("ID\n1\n2\n3", paths).students).toEqual({ 1: "doubt", 2: "doubt", 3: paths[0] });
});

test("an exact id wins over a name that is spelled alike", () => {
  expectOwners("Username,Name\nannlee,Bo Li\nal2,Ann Lee\nbo,Ada\nada,Cy Wu", { annlee: "annlee.js", ada: "ada.js" });
});

test.each<Record<string, string>>([
  { 1001: "1001_mynode.js", 2027: "hw3_AnnLee_v2.js", 101: "Lopez, Ana - my node.js", 1004: "jroy (1).js" },
  { 1001: "quorums_zdam_tuesday.js", 101: "quorums_sam_tuesday.js" },
  { 1001: "Zoe_van_Dam_quorums.js", 101: "Ana_Lopez_quorums.js" },
  { 1001: "ds-2027-zdam/a.js", 101: "ds-2027-sam/a.js" },
  { 1001: "zdam_mine.js", 101: "sam_abd.js", 1004: "jroy_second try.js" },
  { 1001: "hw-1001.js", 2027: "hw-2027.js" },
  { 1001: "1001/mine.js", 2027: "2027/mine.js" },
  { 1001: "2027/1001.js", 101: "2027/101.js" },
  { 1001: "Dr Okafor/1001.js", 101: "Dr Okafor/Ana Lopez.js", 2027: "late/2027/solution.js" },
  { 1001: "a8f/1001.js", 101: "c3e/101.js", 1004: "77b/1004.js" },
  { 1001: "van Dam/1001.js", 1005: "Ada 1005.js", 101: "Ana Lopez 2027-01-05.js" },
  { 1005: "Ada_7_assignsubmission_file/a.js", 101: "Lopez_Ana_8_assignsubmission_file/a.js" },
  { 1001: "My_Quorums_zdam_attempt_2027-01-02_a.js", 101: "My_Quorums_sam_attempt_2027-01-02_a.js" },
])("a layout with further words still matches (%#)", (students) => expectOwners(CLASS, students));

test("in a roster of names alone, a short name is the id, and a Chinese name is a full name", () => {
  expectOwners("Name\nAda\nBo", { Ada: "Ada.js", Bo: "Bo/solution.js" });
  expectOwners("ID,Name\n1,李明\n2,王芳", { 1: "李明.js", 2: "作业_王芳_2.js" });
});

test("no file is given to a wrong student, or dropped unreported, in a class with confusable names", async () => {
  const words = (max: number) =>
    fc.uniqueArray(fc.constantFrom("ann", "lee", "sam", "jo", "wu"), { minLength: 1, maxLength: max });
  const person = fc.record({
    number: fc.constantFrom("1", "2", "12", "101", "1001", "1002", "2027", "20270105", "7654321"),
    user: words(2).map((each) => each.join("-")),
    name: fc.tuple(words(3), fc.constantFrom(" ", "-")).map(([each, gap]) => each.join(" ").replace(" ", gap)),
    group: fc.constantFrom("Group A", "Team 2-b", "Night-Owls"),
    isEnrolled: fc.boolean(),
    hasHandedIn: fc.boolean(),
  });
  type Person = typeof person extends fc.Arbitrary<infer Each> ? Each : never;
  const layouts: ((each: Person, i: number) => string)[] = [
    ({ user }) => `lab-1-${user}/solution.js`,
    ({ user }) => `ds-2027-${user}/test/101.js`,
    ({ number }) => `week 2/${number}.js`,
    ({ name }) => `${name} 2027-01-05.js`,
    ({ name, number }) => `${number}_${name}/solution.js`,
    ({ name }, i) => `${name}_${1000 + i}_assignsubmission_file/1001.js`,
    ({ name, group }, i) => `${group}-${name}_${1000 + i}_assignsubmission_file/solution.js`,
    ({ user }) => `Lab 12_${user.replace("-", "_")}_attempt_2027-01-05-10-00-00_solution.js`,
  ];
  // No rule can tell two persons apart who share an id, or the words of a whole name, user name, or both.
  const spelling = (text: string) => text.split(/[ -]/).sort().join();
  const marksOf = ({ number, user, name }: Person) => [number, ...[user, name, `${name} ${user}`].map(spelling)];
  const isDistinct = (each: Person, i: number, all: Person[]) =>
    all.slice(0, i).every((other) => !marksOf(other).some((mark) => marksOf(each).includes(mark)));
  // Nor can any rule tell the name of an assignment from a given name that the whole class shares.
  const zed = { number: "999999", user: "zz", name: "Zed Zed", group: "Group A", isEnrolled: true, hasHandedIn: true };
  const people = fc
    .array(person, { minLength: 4, maxLength: 12 })
    .map((all) => [zed as Person, ...all.filter(isDistinct)]);
  let marked = 0;
  const property = fc.property(people, fc.constantFrom(...layouts), fc.boolean(), (all, layout, isGitHub) => {
    const rows = all.filter((each) => each.isEnrolled).map(({ number, user, name }) => `${number},${user},,${name}`);
    const roster = [isGitHub ? GITHUB : "ID,Username,,Name", ...rows].join("\n");
    const owners = new Map(all.flatMap((each, i) => (each.hasHandedIn ? [[layout(each, i), each.number]] : [])));
    const { students, unmatched } = assigned(roster, [...owners.keys()]);
    for (const [number, file] of Object.entries(students)) if (file !== "doubt") expect(owners.get(file)).toBe(number);
    for (const [file, number] of owners)
      if (students[number] === file) marked++;
      else expect(unmatched.includes(file) || students[number] === "doubt", file).toBe(true);
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
  expect(marked).toBeGreaterThan(1_400);
});
