/** Tests `tabring/svelte` in a mounted component, and records with Svelte's proxies, on an in-memory cluster. */

import { flushSync, mount, unmount } from "svelte";
import { expect, onTestFinished, test, vi } from "vitest";
import { conflictsOf, edited, record } from "../../crdt.ts";
import { reactive } from "../../svelte.ts";
import { testCluster } from "../../testing.ts";
import Seats from "./testing/Seats.svelte";
import { effectOf, stateOf } from "./testing/svelte-state.svelte.ts";

const eventually = <Value>(read: () => Value) => expect.poll(read, { timeout: 30_000, interval: 10 });

async function open() {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]!, other: cluster.stores[1]! };
}

test("a component follows a value, its state, the status and a query, and unsubscribes when unmounted", async () => {
  const { cluster, store, other } = await open();
  await other.setTable("other", { partition: "id" });
  const target = document.createElement("div");
  const text = (selector: string) => target.querySelector(selector)?.textContent?.trim();
  const props = stateOf({ store, show: "hamlet" });
  const component = mount(Seats, { target, props });
  expect([text("h1"), text("p")]).toEqual(["online loading", "Loading …"]);
  await eventually(() => text("h1")).toBe("online live");
  await eventually(() => text("p")).toContain("There is no table");

  await other.setTable("seats", { partition: "show", sort: "seat" });
  for (const seat of [1, 2, 3]) await other.table("seats").put({ show: "hamlet", seat });
  await other.table("seats").put({ show: "lear", seat: 9 });
  await other.bucket("notes").put("hamlet", "sold out");
  await eventually(() => [text("h1"), text("p"), text("button")]).toEqual(["online live sold out", "1,2", "More"]);
  target.querySelector("button")!.click();
  await eventually(() => [text("p"), text("button")]).toEqual(["1,2,3", undefined]);

  flushSync(() => (props.show = "lear"));
  expect([text("h1"), text("p")]).toEqual(["online loading", "Loading …"]);
  await eventually(() => text("p")).toBe("9");
  cluster.cut([0]);
  await cluster.pass(20_000);
  await eventually(() => text("h1")).toBe("alone offline");

  await unmount(component);
  await cluster.pass(1_000);
  const query = vi.spyOn(store.table("seats"), "query");
  await cluster.pass(20_000);
  expect(query).not.toHaveBeenCalled();
  expect(() => reactive((() => store.unspread) as never)).toThrow("$derived");
});

test("records accept Svelte's proxies in put, edited and conflictsOf", async () => {
  const { store, other } = await open();
  type Card = { title: string; tags: string[] };
  const cards = store.bucket("cards", record<Card>());
  await cards.put("tent", stateOf({ title: "Tent", tags: ["camp"] }));
  const shown = (await cards.get("tent")).value!;
  const draft = stateOf(shown);
  draft.title = "A";
  draft.tags.push("shop");
  await other.bucket("cards", record<Card>()).update("tent", (card) => ({ ...card!, title: "B" }));
  const { value } = await cards.update("tent", edited(stateOf(shown), draft));
  expect([value, conflictsOf(stateOf(value))]).toEqual([{ title: "A", tags: ["camp", "shop"] }, { title: ["A", "B"] }]);
});

test("a component shows nothing of a user whose store it no longer has, or who has signed out", async () => {
  const { cluster, store: member } = await open();
  await member.setTable("seats", { partition: "show", sort: "seat" });
  await member.table("seats").put({ show: "ada", seat: 7 });
  await member.bucket("notes").put("ada", "diary");
  await member.setRole("user", { read: ["notes/{scope}"], tables: { read: ["seats/{scope}"] } });
  const signIn = async (user: string) =>
    cluster.add({ grant: await member.grant({ role: "user", user, scope: [user], expiresMs: 86_400_000 }) });
  const [ada, bob] = [await signIn("ada"), await signIn("bob")];
  const target = document.createElement("div");
  const shown = () => target.textContent.match(/diary|\b7\b/g) ?? [];
  const props = stateOf({ store: ada, show: "ada" });
  const component = mount(Seats, { target, props });
  onTestFinished(() => unmount(component));
  await eventually(shown).toHaveLength(2);
  flushSync(() => (props.store = bob));
  expect(shown()).toEqual([]);
  flushSync(() => (props.store = ada));
  await eventually(shown).toHaveLength(2);
  await ada.signOut();
  await eventually(shown).toEqual([]);
});

test("a form that copies a reactive value keeps its typed text during a save and a change of state", async () => {
  const { cluster, store } = await open();
  const notes = store.bucket<{ text: string }>("notes");
  await notes.put("a", { text: "buy" });
  const [note, other] = [reactive(notes.live("a")), reactive(notes.live("a"))];
  const form = stateOf({ text: "" });
  onTestFinished(effectOf(() => void (form.text = note.current?.text ?? "")));
  await eventually(() => form.text).toBe("buy");
  note.current!.text = "changed in place";
  expect(other.current).toEqual({ text: "buy" });
  const saving = notes.put("a", { text: (form.text = "buy milk") });
  await Promise.resolve();
  flushSync();
  form.text += " and eggs";
  await saving;
  cluster.cut([0]);
  await cluster.pass(20_000);
  flushSync();
  expect([note.state, form.text]).toEqual(["offline", "buy milk and eggs"]);
});
