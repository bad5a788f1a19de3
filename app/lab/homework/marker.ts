/** Marks one answer at a time in the browser: code in the sandbox, and everything else in a worker. */

import { checkSource } from "../exercises/check-source.ts";
import { isExerciseId } from "../exercises/titles.ts";
import { type Mark, type MarkRequest, WRONG_KIND } from "./mark.ts";

/** Far longer than the longest run that `markRun` accepts takes to replay. */
const REPLAY_MS_MAX = 60_000;

export class Marker {
  readonly #closing = new AbortController();
  #worker: Worker | undefined;

  /** Never rejects. A failure of the page itself results in a mark without points. */
  async mark(request: MarkRequest): Promise<Mark> {
    const { task, seed, answer } = request;
    try {
      if (!isExerciseId(task)) return await this.#replay(request);
      if (!("source" in answer)) return WRONG_KIND;
      const { outcome, summary } = await checkSource(task, answer.source, seed, this.#closing.signal);
      return { points: outcome === "passed" ? 1 : 0, summary, isNoted: outcome === "error" };
    } catch (error) {
      this.#endWorker();
      const reason = error instanceof Error ? error.message : String(error);
      return { points: undefined, summary: `Not marked. ${reason}`, isNoted: true };
    }
  }

  close(): void {
    this.#closing.abort();
    this.#endWorker();
  }

  #replay(request: MarkRequest): Promise<Mark> {
    const worker = (this.#worker ??= new Worker(new URL("./mark-worker.ts", import.meta.url), { type: "module" }));
    let timer: ReturnType<typeof setTimeout>;
    return new Promise<Mark>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error("The replay took too long.")), REPLAY_MS_MAX);
      worker.onmessage = ({ data }: MessageEvent<Mark>) => resolve(data);
      worker.onerror = ({ message }) => reject(new Error(message || "The simulator could not be loaded."));
      worker.postMessage(request);
    }).finally(() => clearTimeout(timer));
  }

  #endWorker(): void {
    this.#worker?.terminate();
    this.#worker = undefined;
  }
}
