/**
 * A list gets its records from the peers sooner than the replica does. If a peer goes away in between, the page would
 * show records that its node cannot pass on, so they are merged into the replica then.
 *
 * Limits: one entry for each linked member, and one pass over the cache at a time.
 */

import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { NodeHost } from "./node-host.ts";
import type { KnownRecords } from "./known-records.ts";

const BATCH_RECORDS = 256;

export class ListedRecords {
  readonly #host: Pick<NodeHost, "driver">;
  readonly #cache: Pick<KnownRecords, "keys" | "get">;
  readonly #inStep = new Set<NodeId>();
  #pass = Promise.resolve();
  #isDue = false;

  constructor(host: Pick<NodeHost, "driver">, cache: Pick<KnownRecords, "keys" | "get">) {
    this.#host = host;
    this.#cache = cache;
  }

  onNote(note: Note): void {
    if (note.what === "in-step") this.#inStep.add(note.peer);
    if (note.what !== "peer-down" || this.#inStep.delete(note.peer) || this.#isDue) return;
    const { view, keepsCopies } = this.#host.driver();
    if (!keepsCopies || !memberOf(view!, note.peer)?.capacity) return;
    this.#isDue = true;
    // The call rejects if the store closes, and the page then shows nothing more.
    this.#pass = this.#pass.then(() => this.#keepAll()).catch(() => undefined);
  }

  async #keepAll(): Promise<void> {
    this.#isDue = false;
    for (const keys = this.#cache.keys(); keys.length > 0;) {
      const records = keys.splice(-BATCH_RECORDS).map((key) => ({ key, set: this.#cache.get(key) }));
      if (!(await this.#host.driver().keepCopies(records.filter(({ set }) => set.siblings.length > 0)))) return;
    }
  }
}
