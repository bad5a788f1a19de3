/**
 * A page that makes every kind of write (`kinds.ts`), with the store of its invite link. A test may instead
 * give the options of `openStore` as JSON, in the query parameter `options`.
 */

import { type OpenStoreOptions, openStore, parseInvite } from "../../../src/index.ts";
import { type Kind, kindsOf } from "./kinds.ts";

const options = new URLSearchParams(location.search).get("options");
const store = await openStore(options ? (JSON.parse(options) as OpenStoreOptions) : parseInvite(location.href)!);
window.tabring = { store };
const kinds = Object.entries(kindsOf(store));

async function each<Result>(call: (kind: Kind) => Result | Promise<Result>): Promise<Record<string, Result>> {
  return Object.fromEntries(await Promise.all(kinds.map(async ([name, kind]) => [name, await call(kind)] as const)));
}

const writes = {
  expected: () => each((kind) => kind.expected),
  prepare: () => each(async (kind) => void (await kind.prepare())),
  read: () => each((kind) => kind.read().catch(String)),

  /** Does not wait for the calls. Resolves with the count of `unspread` at the end of the wait. */
  async startAll(waitMs: number): Promise<number> {
    const calls = kinds.map(([, kind]) => ({ call: kind.write(), kind }));
    // On a busy machine, typing and the browser's reading of a Blob can each take longer than the wait.
    for (const { call, kind } of calls) if (kind.isTyping) await call;
    await new Blob(["a"]).arrayBuffer();
    await new Promise((resolve) => setTimeout(resolve, waitMs));
    return store.unspread.current;
  },

  /** Makes one write after another, and counts the animation frames until the page's live list has each of them. */
  async countFrames(): Promise<Record<string, { frames: number; ms: number }>> {
    const isShown = await each((kind) => kind.follow());
    const results: Record<string, { frames: number; ms: number }> = {};
    const calls: unknown[] = [];
    for (const [name, kind] of kinds) {
      const startedAt = performance.now();
      let frames = 0;
      calls.push(kind.write());
      do await new Promise(requestAnimationFrame);
      while (++frames < 600 && !isShown[name]!());
      results[name] = { frames, ms: Math.round(performance.now() - startedAt) };
    }
    await Promise.all(calls);
    return results;
  },
};

declare global {
  interface Window {
    writes: typeof writes;
  }
}
window.writes = writes;
