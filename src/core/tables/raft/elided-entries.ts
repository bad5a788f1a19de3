/**
 * A snapshot holds the latest entries as well as the rows, so most items of a small table occur in it twice. Over a
 * slow link, an entry's copy of an item is replaced by an empty text, which no item has. The follower fills it in from
 * the rows, whose pages come first.
 */

import type { Page, Row } from "../rows/entry.ts";
import type { Rows } from "../rows/rows.ts";

const ELIDED = "";

/** Returns a function that elides the items which these pages have as rows. */
export function eliderOf(pages: readonly Page[]): (page: Page) => Page {
  const texts = new Map(pages.flatMap(({ rows }) => rows.map(([address, text]) => [address, text] as const)));
  return (page) => withTexts(page, ([address, text]) => (text !== null && text === texts.get(address) ? ELIDED : text));
}

export function filledIn(page: Page, rows: Rows): Page {
  return withTexts(page, ([address, text]) => (text === ELIDED ? (rows.get(address)?.[1] ?? text) : text));
}

function withTexts(page: Page, textOf: (row: Row) => Row[1]): Page {
  const changed = (row: Row): Row => (textOf(row) === row[1] ? row : [row[0], textOf(row), row[2], row[3]]);
  return { ...page, entries: page.entries.map((entry) => ({ ...entry, rows: entry.rows.map(changed) })) };
}
