/** Runs in a page: offers the page's jobs to `in-tabs.ts`, times them, and checks their results. */

/** What the benchmark tells a page. */
export interface Visit {
  /** The options of `openStore`, or the address of a baseline's server. */
  readonly server: unknown;
  readonly job: string;
  readonly size: number;
}

/** `Link` is the page's connection, such as a store. */
export interface Job<Link> {
  /** Stores the data that exists before the clock starts. */
  prepare?(link: Link, size: number): Promise<unknown>;
  write?(link: Link, size: number): Promise<unknown>;
  /** Resolves with what the page shows, once that includes the last write. The page goes on following its data. */
  read(link: Link, size: number): Promise<unknown>;
  /** Turns the result of `read` into what is compared with `expected`, after the clock has stopped. */
  examine?(link: Link, shown: unknown): unknown;
  expected(size: number): unknown;
}

export interface Library<Link> {
  connect(server: unknown): Link | Promise<Link>;
  isLinked(link: Link, tabs: number): boolean;
  /** Resolves once the page can close without losing a write. */
  saved(link: Link): Promise<unknown>;
}

/** Milliseconds since the Unix epoch, so that the times of two pages can be compared. */
const now = (): number => performance.timeOrigin + performance.now();

function callsOf<Link>(library: Library<Link>, jobs: Readonly<Record<string, Job<Link>>>) {
  let job: Job<Link>;
  let link: Link;
  let size: number;
  let reading: Promise<{ readonly shown: unknown; readonly at: number }>;
  const calls = {
    /** `connect`, `write`, `read` and `open` each return the time at which they began. */
    async connect(visit: Visit): Promise<number> {
      const at = now();
      [job, size, link] = [jobs[visit.job]!, visit.size, await library.connect(visit.server)];
      return at;
    },
    isLinked: (tabs: number): boolean => library.isLinked(link, tabs),
    prepare: async (): Promise<void> => void (await job.prepare?.(link, size)),
    saved: async (): Promise<void> => void (await library.saved(link)),
    async write(): Promise<number> {
      const at = now();
      await job.write?.(link, size);
      return at;
    },
    read(): number {
      const at = now();
      reading = job.read(link, size).then((shown) => ({ shown, at: now() }));
      return at;
    },
    async open(visit: Visit): Promise<number> {
      const at = await calls.connect(visit);
      calls.read();
      return at;
    },
    shownAt: async (): Promise<number> => (await reading).at,
    /** Rejects if the page has shown a wrong result. */
    async check(): Promise<void> {
      const { shown } = await reading;
      const actual = job.examine ? await job.examine(link, shown) : shown;
      if (canonical(actual) !== canonical(job.expected(size))) throw new Error("The page shows a wrong result.");
    },
  };
  return calls;
}

/** JSON in which the order of an object's fields does not matter. */
function canonical(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    part?.constructor === Object ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );
}

declare global {
  /** Defined in the pages of `npm run bench:features`. */
  var featurePage: ReturnType<typeof callsOf>;
}

export function offer<Link>(library: Library<Link>, jobs: Readonly<Record<string, Job<Link>>>): void {
  globalThis.featurePage = callsOf(library, jobs);
}

/** Resolves with the first value that `isDone` accepts. The listener stays, as in a page that goes on showing it. */
export function until<Value>(
  live: { subscribe(listener: (value: Value) => void): unknown },
  isDone: (value: Value) => boolean,
): Promise<Value> {
  return new Promise((resolve) => live.subscribe((value) => isDone(value) && resolve(value)));
}

/** Makes each edit in a task of its own, without waiting for the one before, as the handlers of a user's events do. */
export async function oneByOne(count: number, edit: (i: number) => unknown): Promise<void> {
  // Nested timers would be delayed by 4 ms each.
  const { port1, port2 } = new MessageChannel();
  const edits: unknown[] = [];
  for (let i = 0; i < count; i++) {
    edits.push(edit(i));
    await new Promise((resolve) => ((port1.onmessage = resolve), port2.postMessage(0)));
  }
  await Promise.all(edits);
}

/** Makes each edit when the one before has resolved. */
export async function inTurn(count: number, edit: (i: number) => unknown): Promise<void> {
  for (let i = 0; i < count; i++) await edit(i);
}
