import { expect, onTestFinished, test, vi } from "vitest";
import { codeIn, findClass } from "./join-code.ts";

test("a code is read regardless of case, spaces, dashes and look-alike letters", () => {
  for (const typed of ["AB01 CD1Z", " ab01-cd1z\n", "abOl cdIz", "ＡＢ０１–ＣＤ１Ｚ"])
    expect(codeIn(typed)).toBe("AB01CD1Z");
  for (const typed of ["", "AB01CD1", "AB01CD1ZZ", "AB01CD1?"]) expect(codeIn(typed)).toBeUndefined();
});

test.each([
  [404, "No class has this code.", "No open class"],
  [429, "Too many wrong codes.", "Wait a few seconds"],
  [404, "<h1>Not found</h1>", "No class server"],
  [200, "<!doctype html>", "No class server"],
])("the reply %i %s is explained to the student", async (status, text, words) => {
  vi.stubGlobal("fetch", () => Promise.resolve(new Response(text, { status })));
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await findClass("AB01 CD1Z")).toContain(words);
});
