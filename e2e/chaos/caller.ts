/**
 * A simulated client that reads and writes during a run. It keeps its state outside the pages and moves from tab to
 * tab. Like an application, it overwrites what it has read or just written, deletes keys, and sometimes writes without
 * reading first.
 */

import { setTimeout as pause } from "node:timers/promises";
import type { Prng } from "../../src/base/prng.ts";
import type { Bytes, Tab } from "../support/tabs.ts";
import type { HistoryLog, Write } from "./history.ts";
import type { Read } from "./judge.ts";

/** The think time between two requests, because the tabs share the CPU with everything else. */
const THINKING_MS = 20;
/**
 * A request without a response after this time has an unknown outcome. The store itself times out after 5 seconds on
 * its own clock.
 */
const ANSWER_MS = 30_000;

/** A context, and the ids of the operations that were returned with it. */
interface Known {
  readonly context: Bytes;
  readonly seen: readonly string[];
}

export interface CallerHost {
  readonly log: HistoryLog;
  /** The tabs that can currently take requests. */
  readonly tabs: readonly Tab[];
  onRead(read: Read): void;
}

export class Caller {
  readonly #name: string;
  readonly #host: CallerHost;
  readonly #prng: Prng;
  /** The context of this caller's last write to each key. */
  readonly #known = new Map<string, Known>();
  #tab: Tab | undefined;
  #ownKeys = 0;

  constructor(name: string, host: CallerHost, prng: Prng) {
    this.#name = name;
    this.#host = host;
    this.#prng = prng;
  }

  /**
   * Sends requests sequentially until `stop` is aborted, and waits for the last one. The keys in `shared` are also used
   * by other callers.
   */
  async run(shared: readonly string[], stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const prng = this.#prng;
      if (prng.chance(0.2)) {
        // No later write touches this key, so any error in it is still visible when the run is checked.
        const own = `${this.#name}/${this.#ownKeys++}`;
        await this.#write(own, { blind: true, deletes: false });
        await this.#write(own, { blind: false, deletes: prng.chance(0.5) });
      } else {
        const key = prng.pick(shared)!;
        if (prng.chance(0.5)) this.#known.delete(key);
        await this.#write(key, { blind: prng.chance(0.1), deletes: prng.chance(0.2) });
      }
      await pause(THINKING_MS);
    }
  }

  /**
   * Overwrites the caller's own last write if its context is still known, and otherwise reads the key first. A blind
   * write has no context and overwrites nothing.
   */
  async #write(key: string, { blind, deletes }: { readonly blind: boolean; readonly deletes: boolean }): Promise<void> {
    const { tabs, log } = this.#host;
    const prng = this.#prng;
    // Like a user, the caller stays with one tab for a while. It carries its contexts over to the next tab.
    if (this.#tab === undefined || !tabs.includes(this.#tab) || prng.chance(0.05)) this.#tab = prng.pick(tabs);
    const tab = this.#tab;
    const operation = prng.hex(16);
    if (tab === undefined) return;
    const known = blind ? undefined : (this.#known.get(key) ?? (await this.#read(tab, key)));
    if (!blind && known === undefined) return;

    const write: Write = { operation, key, value: deletes ? null : `value ${operation}`, seen: known?.seen ?? [] };
    this.#known.delete(key);
    log.sending(write);
    const answer = await answerOf(
      tab.page.evaluate(([write, context]) => window.chaos.write(write, context), [write, known?.context] as const),
    );
    if (answer === undefined) log.ended(operation, "unknown");
    else if ("code" in answer) log.ended(operation, "failed", answer);
    else {
      log.ended(operation, "acknowledged", { answered: answer.answered });
      // If there are siblings, discard the context, because the next write may only replace versions that were read.
      if (answer.siblings === 1) this.#known.set(key, { context: answer.context, seen: [operation] });
    }
  }

  /** Returns undefined if the read fails or gets no response. */
  async #read(tab: Tab, key: string): Promise<Known | undefined> {
    const answer = await answerOf(tab.page.evaluate((key) => window.chaos.get(key), key));
    if (answer === undefined || "code" in answer) return undefined;
    this.#host.onRead(answer.read);
    return { context: answer.context, seen: answer.read.siblings.map(({ operation }) => operation) };
  }
}

/** Returns the page's response, or undefined if the page was closed first or did not respond within `ANSWER_MS`. */
export async function answerOf<Result>(asked: Promise<Result>): Promise<Result | undefined> {
  const late = new AbortController();
  try {
    return await Promise.race([asked, pause(ANSWER_MS, undefined, { signal: late.signal })]);
  } catch {
    // A Playwright error means that the page, its process or its browser has ended.
    return undefined;
  } finally {
    late.abort();
  }
}
