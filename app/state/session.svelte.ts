/**
 * The shopper's session in this tab. Sessions are the paper's example of timestamp-based reconciliation (section 6;
 * `shop-buckets.ts`): a session is replaced as a whole, and the last write wins. Two tabs with the same shopper name
 * share a session. The shop still works if the session cannot be stored.
 */

import type { Bucket, Store } from "../../src/client/api.ts";
import { QuorumError } from "../../src/base/errors.ts";
import { lastWriteWins } from "../../src/reconcile/last-write-wins.ts";
import { generateLetters } from "../shared/invite.ts";
import { rememberTabFact, tabFact } from "../shared/remembered.ts";
import { pause } from "./waiting.ts";
import { isSessionName, sessionCodec, type Session } from "./records.ts";

const RETRY_MS = 1_000;
// prettier-ignore
const NAMES = [
  "ada", "bela", "chidi", "dora", "emil", "fatma", "goran", "hana", "ines", "jonas",
  "kofi", "lena", "mina", "nils", "olga", "pavel", "rosa", "sana", "tomas", "yuki",
];

export class SessionState {
  readonly #sessions: Bucket<Session>;
  readonly #cluster: string;
  readonly #signal: AbortSignal;
  /** A guest may use only the session that is keyed by its person. */
  readonly #person: string | undefined;

  name: string = $state("");
  /** The book that was looked at last under this name, in any tab. */
  lastBook: string | undefined = $state(undefined);
  /** The session that was stored before this tab opened, for the greeting. */
  greeting: Session | undefined = $state.raw(undefined);

  constructor(store: Store, cluster: string, signal: AbortSignal) {
    this.#signal = signal;
    this.#cluster = cluster;
    this.#person = store.status.person;
    this.#sessions = store.bucket("sessions", {
      codec: sessionCodec,
      reconcile: lastWriteWins(
        (session) => session.at,
        (session) => JSON.stringify(session),
      ),
    });
    this.name = shopperOf(cluster);
  }

  /** Loads the session of this name, and tries again while too few nodes answer. Never rejects. */
  async open(): Promise<void> {
    const { name } = this;
    while (!this.#signal.aborted && this.name === name) {
      try {
        const { value } = await this.#sessions.get(this.#person ?? name, { signal: this.#signal });
        this.greeting = value;
        this.lastBook ??= value?.lastBook;
        if (value === undefined) await this.#put();
        return;
      } catch (error) {
        if (!(error instanceof QuorumError) && !this.#signal.aborted)
          console.warn("The session could not be read. The shop works without it.", error);
        await pause(RETRY_MS, this.#signal);
      }
    }
  }

  /** Returns false if the name is not allowed. */
  rename(name: string): boolean {
    if (!isSessionName(name)) return false;
    this.name = name;
    this.greeting = undefined;
    this.lastBook = undefined;
    rememberTabFact(this.#cluster, "shopper", name);
    void this.open();
    return true;
  }

  async looked(book: string): Promise<void> {
    this.lastBook = book;
    await this.#put();
  }

  async #put(): Promise<void> {
    const { name, lastBook } = this;
    const session = lastBook === undefined ? { name, at: Date.now() } : { name, lastBook, at: Date.now() };
    try {
      await this.#sessions.put(this.#person ?? name, session, { signal: this.#signal });
    } catch (error) {
      if (this.#signal.aborted) return;
      console.warn("The session could not be stored. The shop works without it.", error);
    }
  }
}

/** The tab's previous shopper name, or a random one out of 671 million. */
export function shopperOf(cluster: string): string {
  const known = tabFact(cluster, "shopper");
  if (known !== undefined && isSessionName(known)) return known;
  const name = `${NAMES[Math.floor(Math.random() * NAMES.length)]!}-${generateLetters(5)}`;
  rememberTabFact(cluster, "shopper", name);
  return name;
}
