/** The VitePress configuration of the documentation site. `../build.ts` generates the reference and the demo first. */

import { readdirSync } from "node:fs";
import { defineConfig } from "vitepress";
import { diagrams } from "../diagrams.ts";
import { GENERATED, OUTPUT, ROOT, slugify } from "../paths.ts";
import { PAGES, sidebar } from "../sidebar.ts";
import { repositoryUrl, sourceCopies, sourceLinks } from "../source-links.ts";

const HOME = "tool/site/home.md";
const repository = repositoryUrl(process.env);

/** VitePress makes a page of every Markdown file in the repository. Returns patterns for those that are not pages. */
function excludedIn(folder: string): string[] {
  const included = [HOME, GENERATED, ...PAGES];
  return readdirSync(ROOT + folder, { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name;
    if (included.includes(path)) return [];
    if (included.some((each) => each.startsWith(`${path}/`))) return excludedIn(`${path}/`);
    return entry.isDirectory() ? [`${path}/**`] : path.endsWith(".md") ? [path] : [];
  });
}

export default defineConfig({
  title: "Tabring",
  description: "Shared, persistent data for browser tabs and devices, with no database to run.",
  head: [["link", { rel: "icon", href: "data:," }]],
  base: "./",
  srcDir: ROOT,
  srcExclude: excludedIn(""),
  // Otherwise VitePress would load every source file named `config.ts` as part of its own configuration.
  additionalConfig: {},
  rewrites: (path) => (path === HOME ? "index.md" : path.replace(`${GENERATED}/`, "")),
  outDir: OUTPUT,
  cacheDir: `${ROOT}node_modules/.cache/vitepress`,
  // `../dead-links.ts` checks the finished HTML, including the anchors.
  ignoreDeadLinks: true,
  transformPageData({ relativePath, frontmatter }) {
    if (relativePath.startsWith("reference/"))
      Object.assign(frontmatter, { pageClass: "reference", prev: false, next: false });
  },
  markdown: {
    anchor: { slugify },
    // GitHub has no `{...}` attribute syntax, so braces in a page are always text.
    attrs: false,
    async config(markdown) {
      sourceLinks(markdown);
      await diagrams(markdown);
    },
  },
  vite: {
    configFile: false,
    publicDir: `${ROOT}${GENERATED}/public`,
    plugins: [sourceCopies()],
    // The search index is one large chunk, which is loaded when the reader opens the search.
    build: { chunkSizeWarningLimit: 3_000 },
  },
  themeConfig: {
    nav: [
      { text: "Manual", link: "/docs/tabs", activeMatch: "^/docs/(?!reference)" },
      { text: "Reference", link: "/reference/tabring/", activeMatch: "/reference" },
      // The demo is a separate application. A target keeps VitePress from opening it as one of its own pages.
      { text: "Demo", link: "/demo/index.html", target: "_self" },
      { text: "Course", link: "/docs/course" },
      { text: "Lab", link: "/demo/index.html#/lab", target: "_self" },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: { provider: "local" },
    ...(repository !== undefined && { socialLinks: [{ icon: "github", link: repository }] }),
    footer: { message: "Released under the MIT licence." },
  },
});
