/** Uses the notes page as a person would. */

import { expect, type Page } from "@playwright/test";

export async function addNote(page: Page, text: string): Promise<void> {
  await page.getByLabel("Note").fill(text);
  await page.getByLabel("Note").press("Enter");
}

/** The page sorts its notes by their text. */
export async function expectNotes(pages: readonly Page[], texts: readonly string[]): Promise<void> {
  for (const page of pages) await expect(page.getByRole("listitem")).toHaveText(texts);
}
