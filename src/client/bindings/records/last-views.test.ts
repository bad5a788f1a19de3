import { expect, test } from "vitest";
import { recordFromJson } from "../../../reconcile/record-format.ts";
import { LastViews } from "./last-views.ts";
import { namesChanged, textsOf, viewOf, written } from "./record-values.ts";

test.each([
  { hasFailed: false, changed: [] },
  { hasFailed: true, changed: ["title"] },
])("a put that a read has missed is repeated; it has failed: $hasFailed", ({ hasFailed, changed }) => {
  const [views, none] = [new LastViews(), recordFromJson({})!];
  const stored = written(none, viewOf(none), textsOf("The record", { title: "Tent" }), ["title"]);
  const texts = textsOf("The record", { title: "Stove" });
  const first = views.call("cards/a");
  first.viewBefore(stored);
  const next = written(stored, viewOf(stored), texts, ["title"]);
  first.wrote(next, viewOf(next));
  views.add("cards/a", stored, viewOf(stored));
  first.end(hasFailed);
  expect(namesChanged(views.call("cards/a").viewBefore(stored)!, texts)).toEqual(changed);
});

test("a waiting put repeats a field that was shown at its call, if that field's write then fails", () => {
  const [views, none] = [new LastViews(), recordFromJson({})!];
  const stored = written(none, viewOf(none), textsOf("The record", { title: "Tent" }), ["title"]);
  const texts = textsOf("The record", { title: "Stove" });
  const first = views.call("cards/a");
  first.viewBefore(stored);
  const next = written(stored, viewOf(stored), texts, ["title"]);
  first.wrote(next, viewOf(next));
  views.add("cards/a", next, viewOf(next));
  const second = views.call("cards/a", "now");
  views.add("cards/a", stored, viewOf(stored));
  first.end(true);
  expect(namesChanged(second.viewBefore(stored)!, texts)).toEqual(["title"]);
});
