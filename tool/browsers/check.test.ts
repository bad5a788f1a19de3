import { readFileSync } from "node:fs";
import { build } from "vite";
import { expect, test } from "vitest";
import { supportedBrowsers, unsupportedIn } from "./check.ts";
import { MINIMUM_VERSIONS } from "./minimum-versions.ts";

const faultsOf = (text: string, name = "a.js"): string[] => unsupportedIn(new Map([[name, text]]));

test.each([
  ["x.replace(/(?<!a)b/g, y)", "a regex lookbehind"],
  ["new RegExp(`(?<=${x})b`)", "a regex lookbehind"],
  ['RegExp("[a--b]", "v")', "the regex flag v"],
  ["class A { static {} }", "a static block"],
  ["class A { b = c[(0, d)] }", "parentheses in the initializer of the field b"],
  ["AbortSignal.timeout(1)", "AbortSignal.timeout"],
  ["Object.groupBy(x, y)", "Object.groupBy"],
  ["URL.canParse(x)", "URL.canParse"],
  ["new CompressionStream(x)", "CompressionStream"],
  ["requestIdleCallback(x)", "requestIdleCallback"],
  ["x.toSorted()", ".toSorted()"],
  ["x.showPopover()", ".showPopover()"],
  ["x.values().map(y)", ".map()"],
])("the script %s is refused", (text, feature) => {
  expect(faultsOf(text)).toContainEqual(expect.stringContaining(`a.js uses ${feature}`));
});

test.each([
  ["@layer a{@scope (.a){b{top:0}}}", "scope"],
  ["a{field-sizing:content}", "field-sizing"],
  ["a:popover-open{top:0}", "popover-open"],
  ["a{color:light-dark(red,blue)}", "light-dark"],
  ["@media (width<=40rem){a{top:0}}", "<"],
])("the style %s is refused", (text, feature) => {
  expect(faultsOf(text, "a.css")).toEqual([expect.stringContaining(`a.css uses CSS ${feature}, which`)]);
});

test.each([
  "x.at(-1); Object.hasOwn(x, y); structuredClone(x); Object.values(x).map(y); URL.createObjectURL(x)",
  String.raw`/(?<name>a)\(?<!b[(?<=]/`,
  'if (typeof x.toSorted === "function") x.toSorted(); x.showPopover?.()',
  'if ("requestIdleCallback" in window) window.requestIdleCallback(x)',
  'if (typeof requestIdleCallback === "function") requestIdleCallback(x)',
  "class Own { union() {} } new Own().union(); x.subscribe(y)",
  "class A { b = c(d); e = () => (f, g) }",
])("the script %s is accepted", (text) => {
  expect(faultsOf(text)).toEqual([]);
});

test("a Vite build with the plugin fails for a lookbehind that the bundler has rewritten", async () => {
  const building = build({
    configFile: false,
    logLevel: "silent",
    plugins: [
      { name: "entry", resolveId: (id) => id, load: () => "console.log(/(?<!a)b/.test(location.href))" },
      supportedBrowsers(),
    ],
    build: { write: false, target: "safari15.4", rolldownOptions: { input: "entry.js" } },
  });
  await expect(building).rejects.toThrow("uses a regex lookbehind, which safari 15.4 lacks");
});

test("the manual states the versions that the build checks", () => {
  const { chrome, firefox, safari } = MINIMUM_VERSIONS;
  const manual = readFileSync(new URL("../../docs/limits.md", import.meta.url), "utf8");
  expect(manual).toContain(`Chrome and Edge ${chrome}, Firefox ${firefox}, Safari and iOS ${safari}`);
});
