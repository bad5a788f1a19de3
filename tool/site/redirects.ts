/** Keeps the addresses of removed pages working. Static hosts have no common redirects, so each gets a small page. */

import { posix } from "node:path";

/** The page that now covers the topic of each removed page. */
const MOVED: Readonly<Record<string, string>> = {
  "docs/edge-cases.html": "docs/writing.html",
  "docs/error-reasons.html": "docs/errors.html",
  "docs/guarantee-details.html": "docs/guarantees.html",
  "docs/refused-writes.html": "docs/offline.html#refused-writes",
  "docs/table-edge-cases.html": "docs/table-availability.html",
  "docs/internal-terms.html": "src/README.html#terms",
  "docs/conflict-details.html": "docs/writing.html",
  "docs/offline-details.html": "docs/writing.html",
  "docs/merged-updates.html": "docs/writing.html#after-a-reload",
  "docs/compatibility.html": "docs/upgrades.html",
  "docs/older-members.html": "docs/upgrades.html",
  "docs/large-rings.html": "docs/limits.html#clusters",
  "docs/point-in-time.html": "docs/history.html#restore-a-table-to-a-past-moment",
};

/** Returns the path and HTML of each redirecting page. Each also has a link, which the check for dead links follows. */
export function redirects(): [path: string, html: string][] {
  return Object.entries(MOVED).map(([from, to]) => {
    const url = posix.relative(posix.dirname(from), to);
    return [
      from,
      '<!doctype html><html lang="en"><meta charset="utf-8"><title>Moved · Tabring</title>' +
        `<meta http-equiv="refresh" content="0; url=${url}"><a href="${url}">This page has moved.</a></html>`,
    ];
  });
}
