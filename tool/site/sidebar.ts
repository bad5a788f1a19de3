/** The pages of the site, in the order of the sidebar. */

import { readFileSync, readdirSync } from "node:fs";
import type { DefaultTheme } from "vitepress";
import { ENTRY_POINTS } from "../package/entry-points.ts";
import { ROOT } from "./paths.ts";

const docs = (...names: string[]): string[] => names.map((name) => `docs/${name}.md`);

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  Start: ["README.md", ...docs("concepts", "tutorial", "applications")],
  Build: [
    ...docs("api", "concurrent-writes", "offline", "access", "groups", "files", "schemas", "checks", "channels"),
    ...docs("reactions", "sealed", "queries", "frameworks", "playwright", "inspector"),
    ...docs("tables", "table-queries", "partitions", "capacity"),
    ...docs("dynamodb", "dynamodb-local", "dynamodb-faults", "streams", "partiql"),
  ],
  Operate: [
    ...docs("operations", "deployment", "servers", "backups", "restoring", "troubleshooting", "table-availability"),
    ...docs("forgetting", "cli", "node", "upgrades"),
    ...docs("monitoring", "history", "moving"),
  ],
  Reference: [
    ...docs("reference", "guarantees", "limits", "security", "errors", "compatibility", "performance", "comparison"),
    ...docs("server-options", "server-api", "commands", "edge-cases", "table-edge-cases", "older-members"),
    "CHANGELOG.md",
    "SECURITY.md",
  ],
  Teach: docs("shop", "lab", "course", "exercises", "teaching", "homework", "checker", "writing-exercises"),
  Internals: [
    ...docs("design", "glossary", "storage", "testing", "paper"),
    "src/README.md",
    "src/core/README.md",
    "src/core/tables/README.md",
    "src/core/tables/partitions/README.md",
    "src/sim/README.md",
    "src/sim/scenarios/README.md",
    "bench/README.md",
    "bench/results.md",
    "CONTRIBUTING.md",
  ],
};

/** A page is labelled with its first heading, unless that heading would be unclear in the sidebar. */
const LABELS: Readonly<Record<string, string>> = {
  "README.md": "Overview",
  "src/core/tables/README.md": "The protocol of tables",
  "src/core/tables/partitions/README.md": "The protocol of partitions",
  "docs/reference.md": "API reference",
};

/** The hand-written pages, relative to the repository's root. */
export const PAGES: readonly string[] = Object.values(GROUPS).flat();

/** Throws unless each of these files of `docs/` that is a page appears in the sidebar. */
export function assertListed(files: readonly string[]): void {
  const unlisted = files.filter((path) => path.endsWith(".md") && !PAGES.includes(path));
  if (unlisted.length > 0)
    throw new Error(`The sidebar does not list ${unlisted.join(", ")}. Add it to GROUPS in tool/site/sidebar.ts.`);
}

function itemOf(page: string): DefaultTheme.SidebarItem {
  const text = LABELS[page] ?? /^# (.+)/m.exec(readFileSync(ROOT + page, "utf8"))?.[1]?.replaceAll("`", "");
  if (text === undefined) throw new Error(`${page} has no title. Start it with a "# " heading.`);
  const item = { text, link: `/${page.replace(/\.md$/, "")}` };
  if (page !== "docs/reference.md") return item;
  const items = Object.keys(ENTRY_POINTS).map((name) => ({ text: name, link: `/reference/${name}/` }));
  return { ...item, items, collapsed: true };
}

export function sidebar(): DefaultTheme.SidebarItem[] {
  const files = readdirSync(`${ROOT}docs`, { recursive: true, encoding: "utf8" });
  assertListed(files.map((name) => `docs/${name.replaceAll("\\", "/")}`));
  return Object.entries(GROUPS).map(([text, pages]) => ({ text, items: pages.map(itemOf), collapsed: false }));
}
