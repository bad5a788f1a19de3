/** Runs in a page of the part `everyday`: records when the page shows its list, whichever library it uses. */

/** What the benchmark tells a page, as JSON in the fragment of its address. */
export interface ListVisit {
  readonly server: unknown;
  /** The number of items, once they have been written. */
  readonly items: number;
  /** If set, the page lists only this many items. */
  readonly limit?: number;
}

export interface Item {
  readonly title: string;
  readonly note: string;
  readonly done: boolean;
  readonly position: number;
}

/** The functions are called only while their result is awaited, because counting a `Y.Map` takes linear time. */
export interface ShownList {
  count(): number;
  first(): Item | undefined;
  /** Resolves when this tab's disk has all that is shown. Undefined if another change is going to report that. */
  stored(): Promise<unknown> | undefined;
}

export interface ListLibrary {
  /** Whether this many tabs are linked, and have finished the work that the last visit caused. */
  isSettled(tabs: number): boolean;
  put(key: string, item: Item): unknown;
  putMany(entries: [key: string, item: Item][]): unknown;
}

/** Times are milliseconds since the Unix epoch, so that those of two pages can be compared. */
interface ListPage {
  readonly library: Promise<ListLibrary>;
  /** When the page first showed all of its list. */
  readonly shownAt: Promise<number>;
  /** When the first item got each title. */
  readonly titledAt: Map<string | undefined, number>;
  /** When this tab's disk had all the writes of `sustain`. */
  readonly storedAt: Promise<number>;
  /** Each resolves with the time at which it began. */
  fill(): Promise<number>;
  /** Like `fill`, but makes all calls in one task. y-webrtc's calls never wait, so this is the same for it. */
  fillAtOnce(): Promise<number>;
  /** The same with a put for each item. */
  fillByPuts(): Promise<number>;
  retitle(title: string): Promise<number>;
  /** Writes `count` items one by one, PUTS_IN_FLIGHT at a time, and then marks the end in the first. */
  sustain(count: number): Promise<number>;
}

declare global {
  /** Defined in the pages of the part `everyday`. */
  var listPage: ListPage;
}

export const PREFIX = "board/";
/** y-webrtc sends a transaction as one message, and a data channel takes at most 256 KiB. */
const ITEMS_PER_CALL = 1_000;
const PUTS_IN_FLIGHT = 32;
const LAST_TITLE = "the last write";
const WORDS = "buy call fix plan read send the a new old milk report garden ticket meeting bike for with today".split(
  " ",
);

export const keyOfItem = (i: number): string => PREFIX + String(i).padStart(6, "0");

/** About 100 bytes of JSON. */
function itemOf(i: number): Item {
  const word = (at: number) => WORDS[(Math.imul(16 * i + at, 0x9e37_79b1) >>> 8) % WORDS.length];
  const text = (from: number, length: number) => Array.from({ length }, (_, at) => word(from + at)).join(" ");
  return { title: text(0, 3), note: text(3, 7), done: i % 3 === 0, position: i };
}

const now = (): number => performance.timeOrigin + performance.now();

/** `open` calls `show` whenever the list has changed. */
export function startListPage(open: (visit: ListVisit, show: (list: ShownList) => void) => Promise<ListLibrary>): void {
  const visit = JSON.parse(decodeURIComponent(location.hash.slice(1))) as ListVisit;
  const titledAt = new Map<string | undefined, number>();
  let onShown: ((at: number) => void) | undefined;
  const shownAt = new Promise<number>((resolve) => (onShown = resolve));
  let onStored: (at: number) => void;
  const storedAt = new Promise<number>((resolve) => (onStored = resolve));
  const library = open(visit, (list) => {
    const title = list.first()?.title;
    if (!titledAt.has(title)) titledAt.set(title, now());
    if (title === LAST_TITLE) void list.stored()?.then(() => onStored(now()));
    if (onShown === undefined || list.count() < (visit.limit ?? visit.items)) return;
    onShown(now());
    onShown = undefined;
  });
  const allEntries = () => Array.from({ length: visit.items }, (_, i): [string, Item] => [keyOfItem(i), itemOf(i)]);
  globalThis.listPage = {
    library,
    shownAt,
    titledAt,
    storedAt,
    async fill() {
      const [entries, opened, at] = [allEntries(), await library, now()];
      while (entries.length > 0) await opened.putMany(entries.splice(0, ITEMS_PER_CALL));
      return at;
    },
    async fillAtOnce() {
      const [entries, opened, at] = [allEntries(), await library, now()];
      const calls: unknown[] = [];
      while (entries.length > 0) calls.push(opened.putMany(entries.splice(0, ITEMS_PER_CALL)));
      await Promise.all(calls);
      return at;
    },
    async fillByPuts() {
      const [entries, opened, at] = [allEntries(), await library, now()];
      await Promise.all(entries.map(([key, item]) => opened.put(key, item)));
      return at;
    },
    async retitle(title) {
      const [opened, at] = [await library, now()];
      await opened.put(keyOfItem(0), { ...itemOf(0), title });
      return at;
    },
    async sustain(count) {
      const [opened, at] = [await library, now()];
      let next = 0;
      const write = async (): Promise<void> => {
        for (let i = next++; i < count; i = next++) await opened.put(keyOfItem(i), itemOf(i));
      };
      await Promise.all(Array.from({ length: PUTS_IN_FLIGHT }, write));
      await listPage.retitle(LAST_TITLE);
      return at;
    },
  };
}
