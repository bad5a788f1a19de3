/** The application's code in one page. It calls the store, and reports each call and each result to the model. */

import type { Store } from "../../../client/api.ts";
import type { Clock } from "../../../host/driver/ports.ts";
import { extensionHost } from "../../../client/store/extension-host.ts";
import { checkReading } from "./checkers/effects.ts";
import { onTooOld } from "./checkers/horizon.ts";
import {
  REPORTED_MS,
  checkPrivacy,
  checkShown,
  checkUncounted,
  shownWithinMs,
  waitingWrites,
} from "./checkers/pages.ts";
import { hasToken } from "./checkers/promises.ts";
import {
  type History,
  type KindName,
  type Reading,
  type Subject,
  type Token,
  type Tokens,
  type Verb,
  type Visit,
  type Write,
  formatTokens,
  formatWrite,
} from "./history.ts";
import { type Data, KINDS, type Outcome } from "./kinds.ts";

export interface Surroundings {
  readonly history: History;
  readonly clock: Clock;
  readonly newId: () => number;
  /** Whether the device must keep a write, and serve a read, without any node. */
  readonly worksOffline: () => boolean;
  /** Whether the person's role has always allowed the key. */
  readonly isAllowed: (subject: Pick<Subject, "kind" | "owner">) => boolean;
}

const codeOf = (error: unknown) => (error as { readonly code?: string }).code;

export class Application {
  readonly store: Store;
  readonly visit: Visit;
  /** The current live value of each key that the page follows. */
  readonly shown = new Map<string, Tokens | undefined>();
  /** The addresses of the followed keys, and the names of the followed buckets. */
  readonly followed = new Set<string>();
  readonly #around: Surroundings;
  readonly #history: History;
  readonly #data = new Map<KindName, Data>();
  /** For each key, the tokens that the page has shown or written. */
  readonly #seen = new Map<string, Set<Token>>();

  #hasStatusLine = false;

  constructor(store: Store, visit: Visit, around: Surroundings) {
    this.store = store;
    this.visit = visit;
    this.#around = around;
    this.#history = around.history;
  }

  /** Shows `unspread` and the refused writes, as a page's status line would. */
  showStatus(): void {
    const [history, { store, visit }] = [this.#history, this];
    let wasWaiting = false;
    this.#hasStatusLine = true;
    store.unspread.subscribe((count) => {
      if (this.isOver) return;
      if (count > 0 !== wasWaiting) history.note(`${visit.name} counts ${count} unspread`);
      wasWaiting = count > 0;
      this.checkUnspread();
    });
    store.refusedWrites.subscribe((refused) => {
      if (refused.length > 0)
        history.note(`${visit.name} lists as refused: ${refused.map(({ key }) => key).join(" ")}`);
      for (const { key, at, error } of this.isOver ? [] : refused) {
        const madeAt = at - (this.#around.clock.wall() - history.now());
        if (codeOf(error) === "write-too-old") onTooOld(history, visit, key, madeAt);
        else this.#onRefused(key, madeAt);
      }
    });
  }

  get isOver(): boolean {
    return this.visit.end !== undefined || extensionHost(this.store, "isOver").over.aborted;
  }

  get worksOffline(): boolean {
    return this.#around.worksOffline();
  }

  checkUnspread(): void {
    if (!this.#hasStatusLine || this.store.unspread.current > 0 || this.isOver) return;
    const writes = waitingWrites(this.#history, this.visit);
    if (writes.length > 0)
      this.#around.clock.after(REPORTED_MS, () => checkUncounted(this.#history, this.visit, writes));
  }

  follows({ address, kind }: Subject): boolean {
    return this.followed.has(address) || this.followed.has(kind);
  }

  /** Never rejects. An "exclude" removes an item that the page shows, or else adds one. */
  write(subject: Subject, wanted: Verb): Promise<void> {
    const item = wanted === "exclude" ? this.shown.get(subject.address)?.at(-1) : undefined;
    const write = this.#begin(subject, wanted === "exclude" && item === undefined ? "update" : wanted, item);
    return this.#finish([write], async () => [await this.#dataOf(subject).write(write)]);
  }

  writeMany(subjects: readonly Subject[], verb: "put" | "delete"): Promise<void> {
    this.#history.note(`${this.visit.name} calls ${verb}Many`);
    const writes = subjects.map((subject) => this.#begin(subject, verb));
    return this.#finish(writes, async () => this.#dataOf(subjects[0]!).writeMany!(writes));
  }

  /** Resolves with the error if the read fails. */
  async read(subject: Subject): Promise<Reading | Error> {
    const [history, { visit }] = [this.#history, this];
    try {
      const reading = await this.#dataOf(subject).read(subject.key);
      if (this.isOver) return reading;
      const { value, values } = reading;
      const siblings = values.length > 1 ? ` of ${values.map(formatTokens).join(" and ")}` : "";
      history.note(`${visit.name} reads ${subject.address} = ${formatTokens(value)}${siblings}`, subject);
      checkReading(history, subject, reading);
      this.#see(subject, [...(value ?? []), ...(subject.merges || subject.kind === "file" ? [] : values.flat())]);
      return reading;
    } catch (error) {
      if (!this.isOver) history.note(`${visit.name} cannot read ${subject.address}: ${String(error)}`, subject);
      return error as Error;
    }
  }

  follow(subject: Subject, isWholeBucket: boolean): void {
    const [history, name] = [this.#history, isWholeBucket ? subject.kind : subject.address];
    if (this.followed.has(name)) return;
    history.note(`${this.visit.name} follows ${name}`, isWholeBucket ? undefined : subject);
    try {
      this.#dataOf(subject).follow(isWholeBucket ? undefined : subject.key, (key, value) =>
        this.#onLive(`${subject.kind}/${key}`, value),
      );
      this.followed.add(name);
    } catch (error) {
      if (this.#around.isAllowed(subject))
        history.fail("served", `${this.visit.name} cannot follow ${name}: ${String(error)}`);
    }
  }

  /** Records and files are replaced as the device knows them, and not as the page has shown them. */
  onEviction(): void {
    for (const address of this.#seen.keys()) if (/^(record|file)\//.test(address)) this.#seen.delete(address);
  }

  #dataOf({ kind }: Subject): Data {
    if (!this.#data.has(kind)) this.#data.set(kind, KINDS[kind].open(this.store, this.#history, this.#around.newId));
    return this.#data.get(kind)!;
  }

  #begin(subject: Subject, verb: Verb, excluded?: Token): Write {
    const [history, { visit }, { clock, worksOffline }] = [this.#history, this, this.#around];
    const seen = verb === "put" || verb === "delete" ? this.#seen.get(subject.address) : undefined;
    const replaces = new Set(excluded === undefined ? seen : [excluded]);
    if (history.writesOf(subject).some((other) => other.visit === visit && other.outcome === undefined))
      history.reached("write follows an unfinished write of its key");
    const write = history.add({ visit, subject, verb, replaces, isKept: worksOffline() });
    write.isGivenUp = subject.owner !== undefined && !this.#around.isAllowed(subject);
    history.note(
      `${formatWrite(write)}${replaces.size > 0 ? ` replaces ${formatTokens([...replaces])}` : ""}`,
      subject,
    );
    history.sometimes.count(`${subject.kind} ${verb}`);
    // An initial value may give way to a value that the page has not seen.
    if (hasToken(write) && verb !== "create") this.#seenOf(subject).add(write.token);
    clock.after(1, () => this.checkUnspread());
    if (this.follows(subject))
      clock.after(shownWithinMs(write), () => void (this.isOver || checkShown(history, write)));
    return write;
  }

  async #finish(writes: readonly Write[], call: () => Promise<readonly Outcome[]>): Promise<void> {
    const history = this.#history;
    const result = await call().catch((error: unknown) => error as Error);
    for (const [i, write] of this.isOver ? [] : writes.entries()) {
      const { subject, token } = write;
      if (result instanceof Error) {
        write.outcome = "rejected";
        this.#seenOf(subject).delete(token);
        history.note(`write ${token} is rejected: ${String(result)}`, subject);
        const isDenied = !this.#around.isAllowed(subject) && ["access", "bulk-write"].includes(codeOf(result)!);
        const failure = codeOf(result) === "bulk-write" ? result.cause : result;
        const isTooOld = codeOf(failure) === "write-too-old" && history.mayForget && write.isUnsent !== true;
        if (write.isKept && !isDenied && !isTooOld)
          history.fail("served", `${formatWrite(write)} failed: ${String(result)}`, subject);
        continue;
      }
      const { reached, created } = result[i]!;
      write.outcome = { at: history.now(), reached, created };
      history.note(
        `write ${token} ${created === false ? "creates nothing" : reached ? "has reached its quorum" : "waits"}`,
        subject,
      );
    }
  }

  #onLive(address: string, value: Tokens | undefined): void {
    const [history, { visit }] = [this.#history, this];
    const subject = history.writesOf({ address })[0]?.subject;
    const isSame = formatTokens(this.shown.get(address)) === formatTokens(value);
    this.shown.set(address, value);
    if (subject === undefined || isSame || visit.end !== undefined) return;
    history.note(`${visit.name} shows ${address} = ${formatTokens(value)}`, subject);
    checkReading(history, subject, { value, values: [], isConfirmed: false });
    this.#see(subject, value ?? []);
    for (const write of history.writesOf(subject))
      if (write.visit === visit && value?.includes(write.token)) write.shownAt ??= history.now();
  }

  #see(subject: Subject, tokens: Tokens): void {
    checkPrivacy(this.#history, this.visit, subject, tokens);
    for (const token of tokens) this.#seenOf(subject).add(token);
  }

  #seenOf({ address }: Subject): Set<Token> {
    if (!this.#seen.has(address)) this.#seen.set(address, new Set());
    return this.#seen.get(address)!;
  }

  /** One refused entry stands for the writes that it has replaced in the outbox. */
  #onRefused(address: string, madeAt: number): void {
    const [history, { visit }] = [this.#history, this];
    for (const write of history.writesOf({ address })) {
      const isOwn = write.visit.browser === visit.browser && write.visit.person === visit.person;
      if (!isOwn || write.calledAt > madeAt || write.leftAt !== undefined || write.isGivenUp === true) continue;
      if (this.#around.isAllowed(write.subject))
        history.fail("guest-served", `${formatWrite(write)} is refused, although its role allows it`, write.subject);
      write.isGivenUp = true;
      history.note(`${visit.name} lists write ${write.token} as refused`, write.subject);
      history.reached("write is refused from the outbox");
    }
  }
}
