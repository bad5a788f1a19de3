/**
 * A Vite plugin that adds the manual to the demo's build as plain pages, so that the demo's links to it work in a
 * classroom without internet and on any static host. The documentation site has its own pages, and sets VITE_MANUAL.
 */

import { readFileSync, readdirSync } from "node:fs";
import MarkdownIt from "markdown-it";
import type { Plugin } from "vite";
import { DEMO_URL, ROOT, slugify } from "./paths.ts";

const STYLE =
  ":root{color-scheme:light dark}body{max-width:50rem;margin:auto;padding:1rem;font:1rem/1.55 system-ui,sans-serif}" +
  "table,pre{display:block;overflow-x:auto}table{border-collapse:collapse}img{max-width:100%}" +
  "td,th{padding:.3rem .6rem;border-bottom:1px solid #8886;text-align:left;vertical-align:top}";

export function manualPage(text: string): string {
  const markdown = new MarkdownIt();
  const tokens = markdown.parse(text.replace(/<!--.*?-->/gs, ""), {});
  for (const [i, token] of tokens.entries()) {
    if (token.type === "heading_open") token.attrSet("id", slugify(tokens[i + 1]!.content));
    for (const link of (token.children ?? []).filter(({ type }) => type === "link_open")) {
      const href = String(link.attrGet("href"));
      // The build has no source files, so a link to one becomes plain text.
      if (href.startsWith("../")) link.attrs = null;
      else link.attrSet("href", href.replace(DEMO_URL, "../index.html").replace(/^([\w-]+)\.md/, "$1.html"));
    }
  }
  const title = markdown.utils.escapeHtml(/^# (.+)/m.exec(text)?.[1] ?? "Manual");
  return (
    '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">' +
    `<title>${title} · Tabring</title><link rel="icon" href="data:,"><style>${STYLE}</style>` +
    '<nav><a href="../index.html">Tabring</a> · <a href="../index.html#/lab/lessons">The course</a></nav>' +
    `<main>${markdown.renderer.render(tokens, markdown.options, {})}</main></html>`
  );
}

export function demoManual(): Plugin {
  return {
    name: "demo-manual",
    apply: (_, { command }) => command === "build" && process.env["VITE_MANUAL"] === undefined,
    generateBundle() {
      for (const name of readdirSync(`${ROOT}docs`)) {
        const content = readFileSync(`${ROOT}docs/${name}`);
        const source = name.endsWith(".md") ? manualPage(content.toString()) : content;
        this.emitFile({ type: "asset", fileName: `docs/${name.replace(/\.md$/, ".html")}`, source });
      }
    },
  };
}
