/**
 * Records the callers' writes outside the pages, so that a crashing page loses no history. Each write is logged before
 * it is sent, and its outcome as soon as it is known. The file has one JSON object per line.
 */

import { closeSync, mkdirSync, openSync, rmSync, writeSync } from "node:fs";
import { dirname } from "node:path";

export interface Write {
  /** The operation id that the caller chose. */
  readonly operation: string;
  readonly key: string;
  /** `null` for a delete. */
  readonly value: string | null;
  /** The operations directly in the write's context, excluding those that they had seen in turn. */
  readonly seen: readonly string[];
}

/**
 * "failed" means that the store refused the write or reached no quorum. "unknown" means that the page did not respond.
 * In both cases the write may have taken effect.
 */
export type Outcome = "acknowledged" | "failed" | "unknown";

export interface History {
  readonly writes: ReadonlyMap<string, Write>;
  readonly outcomes: ReadonlyMap<string, Outcome>;
}

export class LogFile {
  readonly path: string;
  readonly #file: number;

  constructor(path: string) {
    this.path = path;
    mkdirSync(dirname(path), { recursive: true });
    this.#file = openSync(path, "w");
  }

  /** Logs anything that helps to explain a violation. */
  note(what: string, more: object): void {
    writeSync(this.#file, `${JSON.stringify({ at: Date.now(), what, ...more })}\n`);
  }

  /** Closes the file, and deletes it unless `keep`. */
  close(keep: boolean): void {
    closeSync(this.#file);
    if (!keep) rmSync(this.path, { force: true });
  }
}

export class HistoryLog extends LogFile implements History {
  readonly writes = new Map<string, Write>();
  readonly outcomes = new Map<string, Outcome>();

  sending(write: Write): void {
    this.writes.set(write.operation, write);
    this.note("write", write);
  }

  ended(operation: string, outcome: Outcome, more: object = {}): void {
    this.outcomes.set(operation, outcome);
    this.note("outcome", { operation, outcome, ...more });
  }

  /** Every key that a caller has written or tried to write. */
  keys(): string[] {
    return [...new Set([...this.writes.values()].map(({ key }) => key))].sort();
  }

  count(outcome: Outcome): number {
    return [...this.outcomes.values()].filter((each) => each === outcome).length;
  }
}
