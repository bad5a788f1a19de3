/**
 * Prints the board as text, for a nightly job. It reads a link from TABRING_LINK; a read-only one is enough.
 *
 * Run it with `TABRING_LINK=… npx tsx report.ts`. If the server is unreachable, the link has expired or a list is
 * incomplete, it prints the reason and exits with status 1. Keep the link in a file that only the job can read.
 */

import { openStore, parseInvite, type Store } from "tabring";
import { conflictsOf } from "tabring/crdt";
import { files } from "tabring/files";
import { cardsOf, COLUMNS, placesOf, TRIP } from "./club.ts";

async function report(store: Store): Promise<string[]> {
  const cards = await cardsOf(store).list();
  const photos = await files(store, "photos", { autoCollect: false }).list();
  const places = await placesOf(store).query(TRIP.name);
  if (!cards.complete || !photos.complete) throw new Error("Too few nodes replied, so entries may be missing.");

  const lines = COLUMNS.flatMap((column) => [
    `${column}:`,
    ...cards
      .filter(({ value }) => value.column === column)
      .map(({ value }) => `- ${value.title}${Object.keys(conflictsOf(value)).length > 0 ? " (conflict)" : ""}`),
  ]);
  lines.push(`Photos: ${photos.length}`, `${TRIP.name}: ${places.items.length} of ${TRIP.places.length} places taken`);
  lines.push(...places.items.map(({ name }) => `- ${name}`));
  const unreadable = [cards, photos, places].reduce((sum, list) => sum + (list.unreadable?.length ?? 0), 0);
  return unreadable > 0 ? [...lines, `Unreadable entries: ${unreadable}`] : lines;
}

try {
  const invite = parseInvite(process.env["TABRING_LINK"] ?? "");
  if (!invite) throw new Error("Set TABRING_LINK to the board's read-only link.");
  const store = await openStore(invite);
  const lines = await report(store).finally(() => store.close());
  // Titles and names come from users, so their control characters must not reach a terminal.
  for (const line of lines) console.log(line.replace(/\p{Cc}/gu, " "));
} catch (error) {
  console.error(`No report: ${(error as Error).message}`);
  process.exitCode = 1;
}
