/**
 * Records what a store's node does, as lines of the trace file; see `trace-file.ts`. The same function runs on the
 * server's store and, sent as text, in each page, so it must not refer to anything outside its own body.
 *
 * Limits: byte arrays are cut to 4 KiB, so that a test with large values does not slow down or exhaust its memory.
 * An outbox is sampled with each batch, up to OUTBOX_KEYS_MAX keys, so a write that leaves it at once may not appear.
 */

import type { Store } from "../src/client/api.ts";
import type { StoredRecord } from "../src/core/dynamo/protocol/effect.ts";
import type { StoreInternals } from "../src/client/store/internals.ts";

/**
 * Calls `write` with batches of lines, beginning with the `earlier` records of the disk. Returns a function that writes
 * the current batch at once.
 */
export function recordStore(
  store: Store,
  party: string,
  write: (lines: string) => void,
  earlier: readonly (readonly [address: string, record: StoredRecord])[] = [],
): () => void {
  const BYTES_MAX = 4_096;
  const OUTBOX_KEYS_MAX = 100;
  const BATCH_MS = 200;
  const SNAPSHOT_MS = 500;
  const now = (): number => performance.timeOrigin + performance.now();
  let lines: string[] = [];
  let { node } = store.status;
  let snapshotAt = 0;
  let isScheduled = false;
  let lastOutbox = "[]";

  function replacer(this: Record<string, unknown>, name: string, value: unknown): unknown {
    // `value` is the result of `toJSON`, which a Node buffer has.
    const own = this[name];
    // One character per byte keeps text values searchable in the file.
    if (own instanceof Uint8Array) return { $bytes: String.fromCharCode(...own.subarray(0, BYTES_MAX)) };
    if (typeof own === "number" && !Number.isFinite(own)) return { $number: String(own) };
    return own === undefined && Array.isArray(this) ? { $undefined: true } : value;
  }

  /** The node takes no step for a write while it is offline, so only the outbox knows of it. */
  const readOutbox = (): { key: string; refusal?: string | undefined }[] => {
    const [, { outbox }] = Reflect.get(store, Symbol.for("tabring.internals")) as StoreInternals;
    const refused = [...outbox.refused].map(({ key, refusal }) => ({ key, refusal: refusal?.message }));
    const isUnsent = ({ state }: { state: string }) => state === "draft" || state === "queued";
    const unsent = [...outbox.keys()].filter((key) => outbox.rowsOf(key).some(isUnsent));
    return [...refused, ...unsent.map((key) => ({ key }))].slice(0, OUTBOX_KEYS_MAX);
  };

  const flush = (isFinal = true): void => {
    const { state, role, node: current } = store.status;
    node = current;
    // A closed store has let go of its outbox, although the writes are still on the device.
    const outbox = state === "closed" ? undefined : readOutbox();
    const outboxText = JSON.stringify(outbox) ?? lastOutbox;
    if (isFinal || outboxText !== lastOutbox || now() - snapshotAt >= SNAPSHOT_MS) {
      lastOutbox = outboxText;
      const isFirst = snapshotAt === 0;
      snapshotAt = now();
      const { view, statistics } = store.inspector;
      const { current: cut, muted, perMilleLost, addedLatencyMs, frozen, diskFull, clockSkewMs } = store.faults;
      const faults = { cut, muted, perMilleLost, addedLatencyMs, frozen, diskFull, clockSkewMs };
      const snapshot = { what: "state", at: snapshotAt, node, party, isFirst, state, role, faults, view, statistics };
      lines.push(JSON.stringify({ ...snapshot, outbox }, replacer));
    }
    if (lines.length > 0) write(`${lines.join("\n")}\n`);
    lines = [];
  };

  const schedule = (): void => {
    if (isScheduled) return;
    isScheduled = true;
    // An observer runs in the middle of a step, where it must not call the store.
    setTimeout(() => {
      isScheduled = false;
      flush(false);
    }, BATCH_MS);
  };

  const add = (line: object): void => {
    lines.push(JSON.stringify({ ...line, at: now(), node, party }, replacer));
    schedule();
  };

  store.inspector.observe({
    stepped(event, all) {
      const effects = all.filter(({ kind }) => ["send", "reply", "note", "departed"].includes(kind));
      const isCause = ["client-get", "client-put", "message-received"].includes(event.kind);
      if (isCause || effects.length > 0) add({ what: "step", event: isCause ? event : { kind: "wake" }, effects });
    },
    stored: (kind, address, record) => add({ what: "stored", store: kind, address, record }),
  });
  // A closed store takes no further step that would record its state.
  store.on("status", ({ state }) => state === "closed" && flush());
  store.unspread.subscribe(schedule);
  flush();
  for (const [address, record] of earlier) add({ what: "stored", store: "records", address, record });
  return () => flush();
}
