/** CodeMirror 6 with y-codemirror.next on the Yjs provider, in the tabs of two browser profiles. */

import { test } from "@playwright/test";
import { editTogether } from "../support/editor-story.ts";
import { Tab } from "../support/tabs.ts";

test("two editors share text and cursors, merge after a disconnect, and keep the text over a reload", async ({
  browser,
}) => {
  await using first = await browser.newContext();
  await using second = await browser.newContext();
  await editTogether(new Tab(await first.newPage()), new Tab(await second.newPage()), { role: "member", keeps: true });
});
