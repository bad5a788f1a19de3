/** What every measured page tells the benchmark, whichever library it uses. Times are since the Unix epoch, in ms. */

export interface Notes {
  put(key: string, text: string): unknown;
  /** Resolves when all entries are stored. */
  putMany(entries: [key: string, text: string][]): Promise<unknown>;
}

export interface Probe {
  /** When the page's script began to open its library. */
  readonly openedAt: number;
  readonly notes: Promise<Notes>;
  /** When each key that starts with "mark" was first shown. */
  readonly shownAt: Map<string, number>;
  /** The length of the list. */
  count: number;
}

declare global {
  /** Defined in the pages of the network benchmark. */
  var probe: Probe;
  /** A key that such a page writes as soon as it can. */
  var firstWrite: string | undefined;
}

/** `open` calls `show` with the keys of its list whenever that changes. */
export function startProbe(open: (show: (keys: readonly string[]) => void) => Promise<Notes>): void {
  const shownAt = new Map<string, number>();
  const show = (keys: readonly string[]): void => {
    probe.count = keys.length;
    for (const key of keys) if (key.startsWith("mark") && !shownAt.has(key)) shownAt.set(key, Date.now());
  };
  globalThis.probe = { openedAt: Date.now(), shownAt, count: 0, notes: open(show) };
  void probe.notes.then((notes) => globalThis.firstWrite && notes.put(globalThis.firstWrite, "hello"));
}
