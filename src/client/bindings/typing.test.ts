/** Tests what two users see while they type into two fields of one value, with `useValue` or a collection. */

import { createCollection } from "@tanstack/db";
import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { record } from "../../crdt.ts";
import { tabringCollectionOptions } from "../../tanstack-db.ts";
import { testCluster } from "../../testing.ts";
import { EditedValue } from "./edited-value.ts";

type Name = "ada" | "bob";
type Form = Record<Name | "id", string>;
/** Opens the form, and returns a function that types one character. */
type Binding = (store: Store, onShown: (form: Form | undefined) => void) => (name: Name) => Promise<unknown>;

const collection =
  (options: object): Binding =>
  (store, onShown) => {
    const getKey = ({ id }: Form) => id;
    const forms = createCollection(tabringCollectionOptions({ store, bucket: "forms", options, getKey }));
    forms.subscribeChanges((changes) => changes.forEach(({ value }) => onShown(value)), { includeInitialState: true });
    onTestFinished(() => forms.cleanup());
    return (name) => forms.update("a", (form) => void (form[name] += "x")).when("settled");
  };

const BINDINGS: Record<string, Binding> = {
  useValue(store, onShown) {
    const { shown, edit } = new EditedValue<Form>(store, "forms", "a", new Set());
    onTestFinished(shown.subscribe(onShown));
    return (name) => {
      const text = `${shown.current![name]}x`;
      return edit((form) => ({ ...form!, [name]: text }));
    };
  },
  "a plain collection": collection({}),
  "a collection of records": collection(record()),
};

const ROUND_TRIP_MS = 80;
const TICK_MS = 10;
const KEYSTROKES = 30;

/** Returns how many round trips each character took to reach the other user. */
async function typeTogether(binding: Binding, everyMs: number, pages: string): Promise<number[]> {
  const cluster = await testCluster(1, { servers: 1 });
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.setRole("user", { write: ["forms/"] });
  await server.bucket("forms").put("a", { id: "a", ada: "", bob: "" });
  const typedAt: Record<Name, number[]> = { ada: [], bob: [] };
  const [delays, flickers, saves]: [number[], Form[], Promise<unknown>[]] = [[], [], []];
  const grant = await server.grant({ role: "user", expiresMs: 3_600_000 });
  let now = 0;
  async function open(own: Name, other: Name) {
    const store = await cluster.add({
      ...(pages.includes("guest") && { grant }),
      ...(pages.includes("tabs") && own === "bob" && { sameBrowserAs: 1 }),
      throttle: { latencyMs: ROUND_TRIP_MS },
    });
    let seen = 0;
    const type = binding(store, (form) => {
      if (form === undefined) return;
      if (
        form[own].length !== typedAt[own].length ||
        form[other].length < seen ||
        ("$conflict" in form && form.$conflict)
      )
        flickers.push(form);
      while (seen < form[other].length) delays.push((now - typedAt[other][seen++]!) / ROUND_TRIP_MS);
    });
    return () => {
      if (typedAt[own].length === KEYSTROKES) return;
      typedAt[own].push(now);
      saves.push(type(own));
    };
  }
  const [ada, bob] = [await open("ada", "bob"), await open("bob", "ada")];
  await cluster.pass(2_000);
  while (delays.length < 2 * KEYSTROKES && now < 20_000) {
    if (now % everyMs === 0) ada();
    if (now % everyMs === TICK_MS) bob();
    now += TICK_MS;
    await cluster.pass(TICK_MS);
  }
  await Promise.all(saves);
  expect([flickers, delays.length]).toEqual([[], 2 * KEYSTROKES]);
  return delays;
}

const CASES = Object.keys(BINDINGS).flatMap((name) =>
  Object.entries({ guests: 120, "guest tabs": 30, "member tabs": 30 }).map((setup) => [name, ...setup] as const),
);

test.each(CASES)(
  "with %s, two %s that type every %i ms keep their own text, and soon see the other's",
  async (name, pages, everyMs) => {
    const delays = await typeTogether(BINDINGS[name]!, everyMs, pages);
    // Pages take turns with a plain value only once they have lost a race to each other.
    expect(Math.max(...delays)).toBeLessThanOrEqual(4);
    expect(Math.max(...delays.slice(KEYSTROKES))).toBeLessThanOrEqual(3);
  },
);
