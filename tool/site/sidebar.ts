/** The pages of the site, in the order of the sidebar. */

import { readFileSync, readdirSync } from "node:fs";
import type { DefaultTheme } from "vitepress";
import { ENTRY_POINTS } from "../package/entry-points.ts";
import { ROOT } from "./paths.ts";

const docs = (...names: string[]): string[] => names.map((name) => `docs/${name}.md`);

/** The five reader paths of the README come in its order. The topics that both ways of building share follow them. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  Start: ["README.md", ...docs("concepts", "glossary")],
  "Learn Dynamo": [
    ...docs("shop", "get-and-put", "paper"),
    "src/core/dynamo/README.md",
    ...docs("design", "lab", "course"),
  ],
  "Build on tabs alone": docs(
    "tabs",
    "boards",
    "stores",
    "api",
    "concurrent-writes",
    "offline",
    "absent-devices",
    "mailbox",
  ),
  "Build with a server and a login": docs("tutorial", "access", "groups", "checks", "reactions", "applications"),
  "Run a server": [
    ...docs("operations", "deployment", "monitoring", "servers", "backups", "restoring", "history", "moving"),
    ...docs("troubleshooting", "forgetting", "cli", "upgrades"),
  ],
  "Use DynamoDB locally": docs("dynamodb-local", "dynamodb-faults", "dynamodb", "streams", "partiql"),
  "Kinds of data": docs("crdts", "undo", "schemas", "files", "sealed", "channels"),
  Tables: docs("tables", "table-queries", "partitions", "capacity", "table-availability"),
  Integrations: docs("frameworks", "sveltekit", "queries", "node", "adapters"),
  "Test your application": docs("playwright", "playwright-reference", "test-cluster", "inspector"),
  Reference: [
    ...docs("reference", "store-options", "bucket-options", "events", "errors"),
    ...docs("server-options", "server-api", "commands"),
    ...docs("guarantees", "writing", "limits", "security", "performance", "comparison"),
    "CHANGELOG.md",
    "SECURITY.md",
  ],
  Teach: docs("exercises", "teaching", "homework", "checker", "writing-exercises"),
  Internals: [
    ...docs("storage", "testing"),
    "src/README.md",
    "src/core/README.md",
    "signaling/README.md",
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
  "src/core/dynamo/README.md": "From the paper to the code",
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
