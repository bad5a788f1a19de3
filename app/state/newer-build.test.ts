import { expect, test, vi } from "vitest";
import type { Store } from "../../src/client/api.ts";
import { watchBuilds } from "./newer-build.ts";

/** Opens tabs with these builds one after another, without a server. Returns those that find a newer one. */
function outdated(...builds: readonly string[]): readonly string[] {
  const listeners = new Map<string, (build: string, from: string) => void>();
  const found = new Set<string>();
  for (const own of builds) {
    vi.stubGlobal("document", { querySelector: () => ({ content: own }) });
    const channel = {
      on: (listener: () => void) => listeners.set(own, listener),
      send: (build: string, to = builds) => to.forEach((other) => other !== own && listeners.get(other)?.(build, own)),
    };
    const store = {
      channel: () => channel,
      status: { seed: "connecting", reachable: 1 },
      on: vi.fn(),
    };
    watchBuilds(store as unknown as Store, new AbortController().signal, () => found.add(own));
  }
  return [...found];
}

test("the older of two tabs learns of the newer, whichever opens first; equal files are not newer", () => {
  expect(outdated("old 9", "new 10")).toEqual(["old 9"]);
  expect(outdated("new 10", "old 9")).toEqual(["old 9"]);
  expect(outdated("same 9", "same 10")).toEqual([]);
});
