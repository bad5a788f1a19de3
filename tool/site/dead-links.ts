/** Checks the links of the finished HTML. VitePress checks links between Markdown pages, but not their anchors. */

import { posix } from "node:path";

const valuesOf = (html: string, attribute: RegExp): string[] =>
  [...html.matchAll(attribute)].map(([, value = ""]) => value.replaceAll("&amp;", "&"));

/**
 * Returns one message for each link, image or script whose target is missing. `files` has every file of the site by
 * path, with the contents of the HTML files. Links to other sites are not checked.
 */
export function deadLinks(files: ReadonlyMap<string, string>): string[] {
  const anchors = new Map([...files].map(([path, html]) => [path, new Set(valuesOf(html, /\sid="([^"]*)"/g))]));
  const problemOf = (page: string, url: string): string | undefined => {
    if (/^([a-z]+:|\/\/)/.test(url)) return undefined;
    if (url.startsWith("/")) return "which would break if the site is served from a subfolder";
    const [file = "", anchor = ""] = url.split("#").map(decodeURIComponent);
    const path = file === "" ? page : posix.join(posix.dirname(page), file.replace(/\/$/, "/index.html"));
    const ids = anchors.get(path);
    if (ids === undefined) return "which does not exist";
    // Fragments such as `#/lab` are routes of the demo.
    return anchor === "" || anchor.startsWith("/") || ids.has(anchor) ? undefined : "but that page has no such anchor";
  };
  return [...files].flatMap(([page, html]) =>
    [...new Set(valuesOf(html, /<(?:a|img|link|script)\b[^>]*?\s(?:href|src)="([^"]*)"/g))].flatMap((url) => {
      const problem = problemOf(page, url);
      return problem === undefined ? [] : `${page} links to ${url}, ${problem}`;
    }),
  );
}
