/**
 * One of the callers that read and write during a run. It keeps what it knows outside the pages and moves
 * from tab to tab. It does what an application may do: replaces what it has read or just written, deletes,
 * and sometimes writes without reading first.
 */

import { setTimeout as pause } from "node:timers/promises";
import type { Prng } from "../../src/base/prng.ts";
import type { Bytes, Tab } from "../support/cluster.ts";
import type { HistoryLog, Write } from "./history.ts";
import type { Read } from "./judge.ts";

/** The pause between two requests. The tabs share the processor with everything else. */
const THINKING_MS = 20;
/**
 * A request without an answer by then has an unknown outcome. The store itself gives up after 5 seconds of
 * its own time.
 */
const ANSWER_MS = 30_000;

/** A context, and the operations that came with it. */
interface Known {
  readonly context: Bytes;
  readonly seen: readonly string[];
}

export interface CallerHost {
  readonly log: HistoryLog;
  /** The tabs that can be asked now. */
  readonly tabs: readonly Tab[];
  onRead(read: Read): void;
}

export class Caller {
  readonly #name: string;
  readonly #host: CallerHost;
  readonly #prng: Prng;
  /** The contexts of its own last writes. */
  readonly #known = new Map<string, Known>();
  #tab: Tab | undefined;
  #ownKeys = 0;

  constructor(name: string, host: CallerHost, prng: Prng) {
    this.#name = name;
    this.#host = host;
    this.#prng = prng;
  }

  /**
   * Sends one request after another until `stop` is aborted, and waits for the last one. `shared` are keys
   * that other callers use, too.
   */
  async run(shared: readonly string[], stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const prng = this.#prng;
      if (prng.chance(0.2)) {
        // No later write touches this key, so an error in it is still there when the run is judged.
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
   * Replaces what it wrote itself, if it still knows that, otherwise what it reads now. A blind write replaces nothing.
   */
  async #write(key: string, { blind, deletes }: { readonly blind: boolean; readonly deletes: boolean }): Promise<void> {
    const { tabs, log } = this.#host;
    const prng = this.#prng;
    // It stays with a tab for a while, as a user does, and takes its contexts along to the next one.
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
      // If there are siblings, the next write may only replace what was read before.
      if (answer.siblings === 1) this.#known.set(key, { context: answer.context, seen: [operation] });
    }
  }

  /** Undefined if there is no answer. */
  async #read(tab: Tab, key: string): Promise<Known | undefined> {
    const answer = await answerOf(tab.page.evaluate((key) => window.chaos.get(key), key));
    if (answer === undefined || "code" in answer) return undefined;
    this.#host.onRead(answer.read);
    return { context: answer.context, seen: answer.read.siblings.map(({ operation }) => operation) };
  }
}

/** The answer of the page; undefined if the page was gone first, or did not answer for very long. */
async function answerOf<Result>(asked: Promise<Result>): Promise<Result | undefined> {
  const late = new AbortController();
  try {
    return await Promise.race([asked, pause(ANSWER_MS, undefined, { signal: late.signal })]);
  } catch {
    // An error of Playwright: the page, its process or its browser has ended.
    return undefined;
  } finally {
    late.abort();
  }
}
