/**
 * Counts a system's disk and network traffic by wrapping the browser's IndexedDB and data channel methods. The measured
 * code therefore needs no counters, and both systems are counted in the same way. The one exception is that the
 * baseline counts its own messages.
 */

import { LANES } from "../src/core/dynamo/protocol/link-progress.ts";
import { FRAME_KIND, FrameReader, readNotes } from "../src/host/wire/frame.ts";

export interface Traffic {
  readonly writeTransactions: number;
  readonly recordsWritten: number;
  readonly readTransactions: number;
  readonly recordsRead: number;
  readonly frames: number;
  readonly frameBytes: number;
  readonly messages: number;
  /** Sent by WebSocket. */
  readonly serverBytes?: number;
}

/** Counts the traffic of this page's database and channels of `name` until `stop`. */
export function startCounting(name: "tabring" | "floor"): { stop(): Traffic } {
  const counts = {
    writeTransactions: 0,
    recordsWritten: 0,
    readTransactions: 0,
    recordsRead: 0,
    frames: 0,
    frameBytes: 0,
    messages: 0,
    serverBytes: 0,
  };
  const isOurs = (database: IDBDatabase): boolean => database.name.split("/")[0] === name;
  const undo = [
    intercept(IDBDatabase.prototype, "transaction", (database, [, mode]) => {
      if (!isOurs(database)) return;
      if (mode === "readwrite") counts.writeTransactions++;
      else counts.readTransactions++;
    }),
    ...(["put", "add"] as const).map((method) =>
      intercept(IDBObjectStore.prototype, method, (store) => {
        if (isOurs(store.transaction.db)) counts.recordsWritten++;
      }),
    ),
    intercept(WebSocket.prototype, "send", (_, [data]) => {
      counts.serverBytes += (data as Uint8Array | string).length;
    }),
    intercept(IDBObjectStore.prototype, "get", (store) => {
      if (isOurs(store.transaction.db)) counts.recordsRead++;
    }),
    intercept(RTCDataChannel.prototype, "send", (channel, [data]) => {
      // Identify the baseline's channels, because a Tabring channel has no label at one end of the link.
      if ((channel.label === "floor") !== (name === "floor")) return;
      const frame = data as Uint8Array;
      counts.frames++;
      counts.frameBytes += frame.length;
      if (name === "tabring") counts.messages += messagesIn(frame);
    }),
  ];
  return {
    stop: () => {
      for (const each of undo) each();
      return counts;
    },
  };
}

/** Calls `stored` whenever a transaction of this page that has written completes. Returns a function to stop. */
export function watchCommits(stored: () => void): () => void {
  const undo = (["put", "add"] as const).map((method) =>
    intercept(IDBObjectStore.prototype, method, (store) => store.transaction.addEventListener("complete", stored)),
  );
  return () => undo.forEach((each) => each());
}

/** Wraps a method so that `look` is called before each call. The returned function removes the wrapper. */
function intercept<Host extends object, Name extends keyof Host>(
  prototype: Host,
  name: Name,
  look: (host: Host, parameters: readonly unknown[]) => void,
): () => void {
  const method = prototype[name] as (...parameters: unknown[]) => unknown;
  function wrapper(this: Host, ...parameters: unknown[]): unknown {
    look(this, parameters);
    return method.apply(this, parameters);
  }
  prototype[name] = wrapper as Host[Name];
  return () => (prototype[name] = method as Host[Name]);
}

/** Counts the messages and parts of messages in an unencrypted frame of a link. */
export function messagesIn(frame: Uint8Array): number {
  const reader = new FrameReader(frame);
  const kind = reader.byte();
  if (!LANES.some((lane) => FRAME_KIND[lane] === kind)) return 0;
  readNotes(reader);
  reader.uint();
  let messages = 0;
  while (reader.left > 0) {
    const head = reader.uint();
    // The first fragment of a split message also carries the total length.
    if (head % 4 === 1) reader.uint();
    reader.view(Math.floor(head / 4));
    messages++;
  }
  return messages;
}
