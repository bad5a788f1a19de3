/**
 * The model's record of a seed: what each page called, showed and was told, and what the nodes stored. Neither this
 * file nor the checkers use any code of the store.
 *
 * Every write has a unique number, its token, and puts that token into the value. A value is therefore a list of the
 * writes that have made it.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ApplicationPoint } from "../../application-points.ts";
import { CostModels } from "../../checkers/cost-models.ts";
import { type Invariant, InvariantViolation } from "../../checkers/invariant.ts";
import { Sometimes } from "../../checkers/sometimes.ts";
import { Transcript, formatTime } from "../../transcript.ts";

/** A write must be on the device this long after its call. */
export const SAVED_MS: Millis = 200;

export type Token = number;
export type Tokens = readonly Token[];
/** "update" adds its token to the value, and "exclude" removes another token from a set. */
export type Verb = "put" | "update" | "create" | "delete" | "exclude";

/** A key, and the rules that it follows. */
export interface Subject {
  /** The bucket and the key, as `bucket/key`. */
  readonly address: string;
  readonly key: string;
  readonly kind: KindName;
  /** True if concurrent updates are merged, and false if they become siblings. */
  readonly merges: boolean;
  /** True if no page puts or deletes the key. */
  readonly onlyGrows: boolean;
  /** The only guest who may read and write the key. */
  readonly owner?: string | undefined;
  /** Makes each value of the key about this large. */
  readonly bytes?: number;
}

export type KindName = "plain" | "sealed" | "record" | "counter" | "set" | "yjs" | "file" | "private";

/** One page load. */
export interface Visit {
  readonly name: string;
  readonly browser: string;
  /** The guest who uses the page, or "secret" for a page that has the cluster's secret. */
  readonly person: string;
  /** How far the browser's clock is ahead of the servers'. */
  readonly aheadMs?: Millis;
  end: { readonly at: Millis; readonly how: "closed" | "crashed" } | undefined;
}

export interface Write {
  readonly token: Token;
  readonly visit: Visit;
  readonly subject: Subject;
  readonly verb: Verb;
  /** The number of earlier writes of this key. */
  readonly index: number;
  readonly calledAt: Millis;
  /** The time in which the write must be on the device. The files of one name are copied there one after another. */
  readonly savedWithinMs: Millis;
  /** The tokens that the page had shown or written, and that this write replaces. */
  readonly replaces: ReadonlySet<Token>;
  /** False if the device may not keep the write, for example because it has not met the cluster. */
  readonly isKept: boolean;
  /** The value that each run of an update's function received. */
  readonly bases: (Tokens | undefined)[];
  outcome?: { readonly at: Millis; readonly reached: boolean; readonly created?: boolean | undefined } | "rejected";
  /** When the page first showed the token. */
  shownAt?: Millis;
  /** When any node first stored the token, and when a node outside the writer's browser did. */
  storedAt?: Millis;
  leftAt?: Millis;
  /** A server has stored the write, and not only browsers. */
  wasOnServer?: boolean;
  /** Set if the application was told that the write is refused, or has asked to discard it. */
  isGivenUp?: boolean;
  /** Set if the write was made without any link, and the first link since has had no fault. */
  isUnsent?: boolean;
}

/** What a read returned. */
export interface Reading {
  readonly value: Tokens | undefined;
  /** The values of all siblings. */
  readonly values: readonly Tokens[];
  /** True if the result comes from a quorum alone. */
  readonly isConfirmed: boolean;
}

export const formatTokens = (tokens: Tokens | undefined): string => (tokens ? `[${tokens.join(" ")}]` : "nothing");
export const formatWrite = ({ token, verb, subject, visit }: Write): string =>
  `write ${token} (${verb} of ${subject.address} by ${visit.name})`;

export class History {
  readonly writes: Write[] = [];
  readonly sometimes = new Sometimes();
  readonly costs = new CostModels("report", (invariant, message) => this.fail(invariant, message));
  readonly transcript = new Transcript(1);
  readonly now: () => Millis;
  /** True once the servers have a short horizon, or have been asked to purge. */
  mayForget = false;
  violation: { readonly error: unknown; readonly address: string | undefined } | undefined;
  /** Called with each line that is about no particular key, such as a fault. */
  onRemark: ((text: string) => void) | undefined;
  readonly #byAddress = new Map<string, Write[]>();
  readonly #lines: (readonly [line: string, address: string | undefined])[] = [];
  readonly #onLine: ((line: string) => void) | undefined;

  readonly #ignored: readonly string[];

  /** `ignored` names the invariants that are not checked. */
  constructor(now: () => Millis, ignored: readonly string[], onLine?: (line: string) => void) {
    this.#ignored = ignored;
    this.now = now;
    this.#onLine = onLine;
  }

  /** The lines up to the failure, without those about other keys. */
  get timeline(): string[] {
    const failed = this.violation?.address;
    return this.#lines.flatMap(([line, address]) => (!failed || !address || address === failed ? [line] : []));
  }

  writesOf({ address }: Pick<Subject, "address">): readonly Write[] {
    return this.#byAddress.get(address) ?? [];
  }

  add(call: Pick<Write, "visit" | "subject" | "verb" | "replaces" | "isKept">): Write {
    const earlier = this.writesOf(call.subject);
    const ahead = earlier.filter(({ visit, calledAt }) => visit === call.visit && this.now() - calledAt < SAVED_MS);
    const savedWithinMs = SAVED_MS * (call.subject.kind === "file" ? 1 + ahead.length : 1);
    const write = {
      ...call,
      savedWithinMs,
      token: this.writes.length,
      index: earlier.length,
      calledAt: this.now(),
      bases: [],
    };
    this.writes.push(write);
    this.#byAddress.set(call.subject.address, [...earlier, write]);
    return write;
  }

  note(text: string, about?: Pick<Subject, "address">): void {
    if (this.violation !== undefined) return;
    const line = `${formatTime(this.now())} ${text}`;
    this.transcript.add(line);
    this.#lines.push([line, about?.address]);
    this.#onLine?.(line);
    if (about === undefined) this.onRemark?.(text);
  }

  reached(point: ApplicationPoint): void {
    this.sometimes.count(point);
  }

  /** Records the first violation instead of throwing it, because most checks run inside callbacks of the store. */
  fail(invariant: Invariant, message: string, about?: Pick<Subject, "address">): void {
    if (!this.#ignored.includes(invariant)) this.onError(new InvariantViolation(invariant, message), about);
  }

  /** For work in the background, and for failures after which the seed cannot continue. */
  readonly onError = (error: unknown, about?: Pick<Subject, "address">): void => {
    this.violation ??= { error, address: about?.address };
  };

  throwIfFailed(): void {
    if (this.violation !== undefined) throw this.violation.error;
  }
}
