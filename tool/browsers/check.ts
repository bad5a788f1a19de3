/** Fails a build if its scripts or styles use a feature that a browser in `minimum-versions.ts` lacks. */

import { readFileSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import type { Plugin } from "vite";
import { parse } from "../package/syntax.ts";
import { compatData, lackingIn } from "./minimum-versions.ts";
import { type Use, entry, scriptFeatures } from "./script-features.ts";

const EDIT_CONTEXT = "CodeMirror uses the EditContext API only where the browser has it.";
const STACK_TRACES = "fflate calls it only where the browser has it.";
const VIEW_TRANSITIONS = "React calls it only for a <ViewTransition>, and commits without it if the call fails.";
const IDLE_CALLBACKS = "CodeMirror parses in timers where the browser has no idle callbacks.";

/** Newer features that are allowed because the code works without them, each with the reason. */
const OPTIONAL: Readonly<Record<string, string>> = {
  "Symbol.asyncDispose": "It only names a method, which nothing calls in a browser without `await using`.",
  "RegExp.escape": "Yjs's library lib0 has a fallback.",
  ".createPolicy()": "Svelte calls it only where the browser has Trusted Types.",
  ".getPublicKey()": "This is a function of @noble/curves, not the Web Crypto method of the same name.",
  "Error.captureStackTrace": STACK_TRACES,
  ".captureStackTrace()": STACK_TRACES,
  ".grow()": "QuickJS grows a WebAssembly memory, not a SharedArrayBuffer.",
  ".groupBy()": "This is a method of TanStack DB's queries. `Object.groupBy` is checked by its full name.",
  ".setStatus()": "This is a hook of Emscripten's loader, not a method of the browser.",
  ".CSSStyleSheet()": "CodeMirror and the inspector fall back to a style element.",
  ".replaceSync()": "The inspector falls back to a style element.",
  ".getComposedRanges()": "CodeMirror tests for it, and needs it only in a shadow root.",
  ".isInputPending()": "CodeMirror tests for it, and uses it only to interrupt parsing.",
  ".EditContext()": EDIT_CONTEXT,
  ".getTextFormats()": EDIT_CONTEXT,
  ".updateCharacterBounds()": EDIT_CONTEXT,
  ".updateSelectionBounds()": EDIT_CONTEXT,
  ".updateText()": EDIT_CONTEXT,
  cancelIdleCallback: IDLE_CALLBACKS,
  ".timeRemaining()": IDLE_CALLBACKS,
  ".startViewTransition()": VIEW_TRANSITIONS,
  ".skipTransition()": VIEW_TRANSITIONS,
  "CSS color-mix": "It tints backgrounds in the lab, whose borders carry the same information.",
  "CSS container": "It enlarges the labels of a narrow chart.",
  "CSS container-type": "It enlarges the labels of a narrow chart.",
  "CSS overscroll-behavior": "Without it, scrolling past the end of a panel scrolls the page.",
  "CSS resize": "It adds a handle to a text area.",
  "CSS text-wrap": "It balances the lines of headings.",
};

/** Takes the contents of built files by name. Returns one message for each unsupported feature in each file. */
export function unsupportedIn(files: ReadonlyMap<string, string>): string[] {
  const scripts = [...files].filter(([name]) => name.endsWith(".js")).map(([name, text]) => parse(name, text));
  const usesIn = scriptFeatures(scripts);
  const uses = [
    ...scripts.map((script) => [script.path, usesIn(script)] as const),
    ...[...files].filter(([name]) => name.endsWith(".css")).map(([name, text]) => [name, styleFeatures(text)] as const),
  ];
  const lines = uses.flatMap(([file, each]) =>
    each.flatMap(([name, feature]) => {
      const browser = Object.hasOwn(OPTIONAL, name) ? undefined : lackingIn(feature);
      return browser === undefined ? [] : [`${file} uses ${name}, which ${browser} lacks`];
    }),
  );
  return [...new Set(lines)];
}

/** `guarded` names further features for which only this build has a fallback. */
export function assertSupported(files: ReadonlyMap<string, string>, guarded: readonly string[] = []): void {
  const lines = unsupportedIn(files).filter((line) => !guarded.some((name) => line.includes(` uses ${name},`)));
  if (lines.length === 0) return;
  throw new Error(
    `The build does not run in the oldest supported browsers:\n${lines.join("\n")}\n` +
      "Use an older feature. If the code works without it, add it to OPTIONAL in tool/browsers/check.ts.",
  );
}

/** Checks the output of finished builds. A chunk's name has its hash, so one that they share is checked once. */
export function assertFoldersSupported(folders: readonly string[], guarded?: readonly string[]): void {
  const paths = folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
  );
  const files = new Map(paths.filter((path) => /\.(js|css)$/.test(path)).map((path) => [basename(path), path]));
  if (files.size === 0) throw new Error(`There are no scripts or styles in ${folders.join(", ")}.`);
  assertSupported(new Map([...files.values()].map((path) => [path, readFileSync(path, "utf8")])), guarded);
}

/** A Vite plugin that checks the build's output, which includes the bundled dependencies. */
export function supportedBrowsers(): Plugin {
  return {
    name: "supported-browsers",
    apply: "build",
    generateBundle: {
      order: "post",
      handler(_, bundle) {
        const texts = Object.entries(bundle).map(
          ([name, file]) => [name, file.type === "chunk" ? file.code : Buffer.from(file.source).toString()] as const,
        );
        assertSupported(new Map(texts));
      },
    },
  };
}

/** The at-rules, properties, pseudo-classes and functions that minified CSS uses. */
function styleFeatures(text: string): Use[] {
  const { css } = compatData();
  const named = (pattern: RegExp, find: (name: string) => Use[1]): Use[] =>
    [...text.matchAll(pattern)].map(([, name = ""]) => [`CSS ${name}`, find(name)]);
  return [
    ...named(/@([a-z-]+)/g, (name) => entry(css, "at-rules", name)),
    ...named(/[{;]([a-z][a-z-]*):[^{};]*(?=[;}])/g, (name) =>
      text.includes(`-webkit-${name}:`) ? undefined : entry(css, "properties", name),
    ),
    ...named(/:([a-z][a-z-]*)(?=[^{};]*\{)/g, (name) => entry(css, "selectors", name)),
    ...named(/([a-z][a-z-]*)\(/g, (name) => entry(css, "types", name) ?? entry(css, "types", "color", name)),
    ...named(/@media[^{]*([<>])/g, () => entry(css, "at-rules", "media", "range_syntax")),
  ];
}
