/**
 * Makes links from a page to other files of the repository, such as `../src/client/store/store.ts`, work on the site.
 *
 * A build in GitHub Actions links to the file on GitHub, at the commit being built. Any other build has no repository
 * URL to link to, so the site includes a plain-text copy of each linked file.
 */

import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { posix } from "node:path";
import type { MarkdownRenderer } from "vitepress";
import type { Plugin } from "vite";
import { ENTRY_POINTS } from "../package/entry-points.ts";
import { DEMO_URL, ROOT } from "./paths.ts";
import { PAGES } from "./sidebar.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** The URL of the repository that GitHub Actions is building, or undefined elsewhere. */
export function repositoryUrl({ GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name }: Environment): string | undefined {
  return server && name ? `${server}/${name}` : undefined;
}

/** The linked files that the site must include, by the path of their copy on the site. */
const copies = new Map<string, string>();

/** The URL to use for `href` on `page`, or undefined if `href` needs no change. Throws if the target does not exist. */
export function sourceUrl(page: string, href: string, environment: Environment): string | undefined {
  if (href.startsWith(`${DEMO_URL}#/`))
    return posix.relative(posix.dirname(page), "demo/index.html") + href.slice(DEMO_URL.length);
  if (/^([a-z]+:|[#/])/.test(href)) return undefined;
  const { 0: target = "", 1: fragment } = href.split("#");
  const path = posix.join(posix.dirname(page), decodeURI(target)).replace(/\/$/, "");
  if (PAGES.includes(path)) return undefined;
  if (path.startsWith("..") || !existsSync(ROOT + path))
    throw new Error(`${page} links to ${href}, which does not exist.`);
  const repository = repositoryUrl(environment);
  // GitHub redirects from `blob` to `tree` if the path is a folder.
  if (repository !== undefined)
    return `${repository}/blob/${environment["GITHUB_SHA"] ?? "HEAD"}/${path}${fragment ? `#${fragment}` : ""}`;
  // Some static hosts do not serve names that start with a dot.
  const copy = `source/${path.replace(/(^|\/)\./g, "$1_")}.txt`;
  copies.set(copy, path);
  return posix.relative(posix.dirname(page), copy);
}

/** Links each row of the index of entry points to its generated page, which only the site has. */
function withReferenceLinks(index: string): string {
  return index.replace(/^\| `(\S+)` /gm, (row, entry: string) =>
    Object.hasOwn(ENTRY_POINTS, entry) ? `| [\`${entry}\`](/reference/${entry}/index.md) ` : row,
  );
}

/** A Markdown plugin that rewrites the links of the hand-written pages. */
export function sourceLinks(markdown: MarkdownRenderer): void {
  markdown.core.ruler.before("block", "reference-links", (state) => {
    const { relativePath: page } = state.env as { relativePath: string };
    if (page === "docs/reference.md") state.src = withReferenceLinks(state.src);
  });
  markdown.core.ruler.push("source-links", ({ tokens, env }) => {
    const { relativePath: page } = env as { relativePath: string };
    if (!PAGES.includes(page)) return;
    for (const link of tokens.flatMap(({ children }) => children ?? []).filter(({ type }) => type === "link_open")) {
      const url = sourceUrl(page, String(link.attrGet("href") ?? "#"), process.env);
      if (url === undefined) continue;
      link.attrSet("href", url);
      // With a target, VitePress leaves the link to the browser instead of treating it as a page.
      link.attrSet("target", "_blank");
    }
  });
}

/** A file's text, or a folder's listing. The byte order mark selects UTF-8 where a host declares no charset. */
function textOf(path: string): string {
  const isFolder = statSync(ROOT + path).isDirectory();
  return `\uFEFF${isFolder ? readdirSync(ROOT + path).join("\n") : readFileSync(ROOT + path, "utf8")}`;
}

/** A Vite plugin that adds the plain-text copies to the build, and serves them in development. */
export function sourceCopies(): Plugin {
  return {
    name: "source-copies",
    generateBundle() {
      for (const [fileName, path] of copies) this.emitFile({ type: "asset", fileName, source: textOf(path) });
    },
    configureServer({ middlewares }) {
      middlewares.use(({ url = "" }, response, next) => {
        const path = copies.get(url.slice(1));
        if (path === undefined) next();
        else response.setHeader("content-type", "text/plain").end(textOf(path));
      });
    },
  };
}
