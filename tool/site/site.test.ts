import { readFileSync, readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { deadLinks } from "./dead-links.ts";
import { manualPage } from "./demo-manual.ts";
import { ROOT } from "./paths.ts";
import { redirects } from "./redirects.ts";
import { PAGES, assertListed } from "./sidebar.ts";
import { sourceUrl } from "./source-links.ts";

test("a page of the manual that the sidebar does not list is an error", () => {
  expect(() => assertListed(["docs/api.md", "docs/lab.webp"])).not.toThrow();
  expect(() => assertListed(["docs/api.md", "docs/new.md"])).toThrow("does not list docs/new.md");
});

describe("the link check", () => {
  const check = (html: string): string[] =>
    deadLinks(new Map(Object.entries({ "a/page.html": `<h2 id="own">${html}`, "b/index.html": '<h2 id="é">' })));

  test.each(["#own", "../b/", "../b/index.html#%C3%A9", "../b/#/lab", "https://example.org/#x"])(
    "accepts %s",
    (url) => {
      expect(check(`<a class="link" href="${url}">`)).toEqual([]);
    },
  );

  test.each([
    ['<a href="#other">', "no such anchor"],
    ['<a href="../b/#own">', "no such anchor"],
    ['<a href="./missing.html">', "does not exist"],
    ['<img alt="" src="missing.webp">', "does not exist"],
    ['<a href="/b/">', "subfolder"],
  ])("rejects %s", (html, problem) => {
    expect(check(html)).toEqual([expect.stringContaining(problem)]);
  });
});

describe("a link to a source file", () => {
  const GITHUB = { GITHUB_SERVER_URL: "https://github.com", GITHUB_REPOSITORY: "ada/ring", GITHUB_SHA: "abc" };

  test("leads to the built commit on GitHub when the workflow names a repository", () => {
    expect(sourceUrl("docs/api.md", "../src/client/store/store.ts#L3", GITHUB)).toBe(
      "https://github.com/ada/ring/blob/abc/src/client/store/store.ts#L3",
    );
  });

  test("leads to a copy on the site otherwise", () => {
    expect(sourceUrl("docs/api.md", "../src/client/store/store.ts#L3", {})).toBe(
      "../source/src/client/store/store.ts.txt",
    );
  });

  test("leads to the site's own demo if it is a route of the demo", () => {
    const href = "http://localhost:8787/#/lab/unit/quorums";
    expect(sourceUrl("docs/course.md", href, GITHUB)).toBe("../demo/index.html#/lab/unit/quorums");
  });

  test("is an error if the file does not exist", () => {
    expect(() => sourceUrl("docs/api.md", "../src/missing.ts", GITHUB)).toThrow("does not exist");
  });

  test.each(["errors.md#codes", "../src/core/README.md", "#top", "https://example.org/"])("is not %s", (href) => {
    expect(sourceUrl("docs/api.md", href, GITHUB)).toBeUndefined();
  });
});

test("the demo's own copy of the manual has no dead link, and leads back to the demo", () => {
  const files = new Map([["index.html", ""]]);
  for (const name of readdirSync(`${ROOT}docs`)) {
    const page = name.endsWith(".md") ? manualPage(readFileSync(`${ROOT}docs/${name}`, "utf8")) : "";
    files.set(`docs/${name.replace(/\.md$/, ".html")}`, page);
  }
  expect(deadLinks(files)).toEqual([]);
  expect(files.get("docs/course.html")).toContain('href="../index.html#/lab/lesson/vector-clocks"');
});

test("the address of a removed page redirects to an existing heading, and replaces no page", () => {
  const pages = new Map(
    PAGES.map((path) => [path.replace(/md$/, "html"), manualPage(readFileSync(ROOT + path, "utf8"))]),
  );
  expect(redirects().filter(([path]) => pages.has(path))).toEqual([]);
  const dead = deadLinks(new Map([...pages, ...redirects()]));
  expect(dead.filter((problem) => redirects().some(([path]) => problem.startsWith(path)))).toEqual([]);
});
