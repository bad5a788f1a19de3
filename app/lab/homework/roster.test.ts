import { expect, test } from "vitest";
import { readRoster } from "./roster.ts";

const PLAIN = "Student number,Name\n007,Zoë Šmith\n1001,Bo Li\n";

test.each([
  ["UTF-8 with a mark", `\uFEFF${PLAIN.replaceAll("\n", "\r\n")}`, 0],
  ["UTF-16 with tabs", Buffer.from(`\uFEFF${PLAIN.replaceAll(",", "\t")}`, "utf16le"), 0],
  ["Windows-1252", Buffer.from(PLAIN.replace("Š", "\x8a"), "latin1"), 1],
  ["a titled sheet", 'sep=;\rClass, 2027\r\r;Name;Vorname;Matrikel-Nr.\r;Šmith;Zoë;="007"\r;Li;Bo;1.001\r;;;', 0],
  ["a gradebook", "Student,ID,SIS User ID\n  Points Possible,,\nZoë Šmith,5,'007\nBo Li,6,1001.0\n", 1],
  ["a list with a repeat and a footer", `${PLAIN}1001,Bo Li\n-,-\nTotal,2\n`, 3],
])("a roster saved as %s has the same students", (_, saved, noteCount) => {
  const { students, notes } = readRoster(Buffer.from(saved));
  expect(students.map(({ number, name }) => `${number} ${name}`)).toEqual(["007 Zoë Šmith", "1001 Bo Li"]);
  expect(notes).toHaveLength(noteCount);
});

test("a student is kept whose name begins like a footer, or who has only a mail address", () => {
  expect(readRoster(Buffer.from("Name\nSum Wong\n")).students).toHaveLength(1);
  expect(readRoster(Buffer.from("ID,Email\n1,a@example.org\n,b@example.org\n"))).toMatchObject({
    students: [{ number: "1" }, { number: "b@example.org" }],
    notes: [expect.stringContaining("Line 3")],
  });
});

test.each([
  ["007,Zoë\n", /headings/],
  ["PK\x03\x04\0\0", /CSV UTF-8/],
  [`${PLAIN}1.23E+11,Al`, /Line 4.*column as text/],
  [`${PLAIN}#N/A,Al`, /Line 4.*#N\/A/],
  [`${PLAIN}007,Al`, /Line 4.*again/],
  [`${PLAIN}8,Li, Al`, /Line 4.*more cells/],
  [`${PLAIN}8,"Al\n9,Cy`, /never closed/],
])("a roster that could be misread is refused (%#)", (text, reason) => {
  expect(() => readRoster(Buffer.from(text))).toThrow(reason);
});
