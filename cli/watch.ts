/** `tabring watch`: prints values as they change, until it is interrupted. It keeps the watched keys in memory. */

import type { Entry, Store } from "../src/client/api.ts";
import { WrongSecretError } from "../src/base/errors.ts";
import { type Values, splitPath, versionsOfEntry, viewsOf } from "./bucket-entries.ts";
import { DATA_AWAY, isDataAway } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { readKey } from "./get.ts";
import { jsonLine } from "./printable.ts";
import { noteTable } from "./tables.ts";
import { type Version, cipherOf, linesOf, recordOf, unsealed, versionsOf } from "./values.ts";

/** A key and its versions, of which a deleted key has none. */
type Change = readonly [key: string, versions: readonly Version[]];

export const watch: Command = {
  summary: "print a key or a bucket, then each change",
  operands: ["BUCKET[/KEY]"],
  details: `Prints the current values as "tabring list" does, then each change, until it is interrupted. It
reconnects by itself. Rapid changes of one key may be printed as one.

  tabring watch notes/today
  tabring watch notes/2026- --prefix --json`,
  flags: {
    prefix: ["", "watch all keys that start with KEY"],
    "changes-only": ["", "do not print the current values first"],
  },
  async run(call) {
    const { flags, terminal } = call;
    const { bucket, rest } = splitPath(call.operands[0]!);
    const store = await call.connect();
    const cipher = cipherOf(store);
    const refused = new AbortController();
    reportConnection(store, call, refused);
    const signal = AbortSignal.any([call.signal, refused.signal]);
    const isOneKey = rest !== "" && !("prefix" in flags);
    let isFirst = true;
    for await (const changes of isOneKey ? ofKey(store, { ...call, signal }) : ofPrefix(store, bucket, rest, signal)) {
      for (const [key, stored] of isFirst && "changes-only" in flags ? [] : changes) {
        const versions = unsealed(cipher, key, stored);
        await terminal.lines(
          call.isJson ? [jsonLine(recordOf(key, versions))] : linesOf(key, versions, terminal.isInteractive),
        );
      }
      if (isFirst && changes.length === 0) await noteTable(store, call);
      if (isFirst) terminal.note("Watching for changes. Ctrl-C stops.");
      isFirst = false;
    }
    signal.throwIfAborted();
  },
};

/** Silence must not be mistaken for a lack of changes. */
function reportConnection(store: Store, { terminal }: Call, refused: AbortController): void {
  const isLinked = () => store.nodes().some(({ reachability }) => reachability === "up");
  let trouble: string | undefined;
  const report = (): void => {
    const { state, members, reachable, guest } = store.status;
    if (state === "closed" || guest?.access === "revoked" || guest?.access === "expired") return;
    const isCutOff = !isLinked() || (members > 0 && reachable === 0);
    const now = isCutOff ? "The cluster is unreachable; reconnecting." : isDataAway(store) ? DATA_AWAY : undefined;
    if (now !== trouble) terminal.note(now ?? "The cluster is reachable again.");
    trouble = now;
  };
  report();
  store.on("status", report);
  store.on("refused", ({ error, peer }) => {
    // The secret has been replaced, so reconnecting can never succeed.
    if (error instanceof WrongSecretError && !isLinked() && store.nodes().some(({ node }) => node === peer))
      refused.abort(error);
    if (store.status.guest?.access === "invalid-grant") refused.abort(error);
  });
}

async function* ofKey(store: Store, call: Call): AsyncGenerator<Change[]> {
  const { key } = await readKey(store, call);
  const { bucket, rest } = splitPath(key);
  let before: string | undefined;
  for await (const got of viewsOf(store, bucket).all.watch(rest, { signal: call.signal })) {
    const versions = versionsOf(got);
    const state = jsonLine(recordOf(key, versions));
    if (state !== before) yield before === undefined && versions.length === 0 ? [] : [[key, versions]];
    before = state;
  }
}

async function* ofPrefix(store: Store, bucket: string, prefix: string, signal: AbortSignal): AsyncGenerator<Change[]> {
  const views = viewsOf(store, bucket);
  const [all, newest] = [views.all.live({ prefix }), views.newest.live({ prefix })];
  let wake = (): void => {};
  const onChange = (): void => wake();
  const stops = [all.subscribe(onChange), newest.subscribe(onChange)];
  signal.addEventListener("abort", onChange);
  let before: Map<string, Entry<Values>> | undefined;
  try {
    while (!signal.aborted) {
      const changed = new Promise<void>((resolve) => (wake = resolve));
      const entries = all.current;
      if (all.error !== undefined) throw all.error;
      if (all.state !== "loading" && newest.state !== "loading") {
        const [earlier, now] = [before ?? new Map<string, unknown>(), new Map(entries.map((each) => [each.key, each]))];
        const newestOf = new Map(newest.current.map((entry) => [entry.key, entry]));
        // An unchanged entry keeps its identity.
        const written = entries.filter((entry) => earlier.get(entry.key) !== entry);
        const deleted = [...earlier.keys()].filter((key) => !now.has(key));
        before = now;
        yield [
          ...written.map((each): Change => [`${bucket}/${each.key}`, versionsOfEntry(each, newestOf.get(each.key))]),
          ...deleted.map((key): Change => [`${bucket}/${key}`, []]),
        ];
      }
      await changed;
    }
  } finally {
    for (const stop of stops) stop();
  }
}
