/** `tabring get`: prints a key's value, or all its siblings. */

import type { GetResult, Store } from "../src/client/api.ts";
import { isSealed } from "../src/client/store/buckets/value-cipher.ts";
import { soleServerQuorum } from "../src/core/dynamo/membership/sole-server.ts";
import type { Key } from "../src/core/dynamo/protocol/identifiers.ts";
import { assertOneOf, countOf, usageFailure } from "./arguments.ts";
import { assertDataOnline, awaitedNote, retrying } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { harmless, shownName, shownTime } from "./printable.ts";
import { TABLE_FLAG, getItem, tableOf } from "./tables.ts";
import {
  type Version,
  cipherOf,
  isJson,
  recordOf,
  shownValue,
  textOf,
  unsealed,
  versionsOf,
  withoutHistory,
} from "./values.ts";
import { composed, spellingsOf } from "../src/base/spellings.ts";

export const get: Command = {
  summary: "print a key's value or a table's item",
  operands: ["BUCKET/KEY"],
  details: `Prints a JSON value as one text with a final newline, and any other value as its exact bytes.
Exits with 3 if the key has no value, or with 7 if a closed device may have one.
After a conflict, prints each sibling on a line, newest first, and exits with 4.
If the bucket lacks the key, reads the item TABLE/PARTITION[/SORT] of a table. A terminal gets a record without its
history; a pipe gets all of it, so that "tabring put" can write it back.

  tabring get notes/today
  tabring get photos/logo --raw > logo.png`,
  flags: {
    text: ["", "print a JSON string without its quotes"],
    raw: ["", "print the exact bytes, without a final newline"],
    sibling: ["N", "print only this sibling of a conflict; 1 is the newest"],
    ...TABLE_FLAG,
  },
  async run(call) {
    const { flags, terminal } = call;
    assertOneOf(flags, "text", "raw", "json");
    assertOneOf(flags, "sibling", "json");
    const number = flags["sibling"] === undefined ? undefined : countOf("sibling", flags["sibling"]);
    const store = await call.connect();
    if ("table" in flags) return getItem(store, call, (await tableOf(store, call))!);
    const { key, got } = await readKey(store, call);
    const all = unsealed(cipherOf(store), key, versionsOf(got));
    const versions = number === undefined ? all : all.slice(number - 1, number);
    if (versions.every(({ bytes }) => bytes === null)) {
      assertDataOnline(store);
      const table = all.length === 0 ? await tableOf(store, call) : undefined;
      if (table !== undefined) return getItem(store, call, table);
      const note = all.length === 0 ? awaitedNote(store) : undefined;
      if (note !== undefined) throw new CommandFailure("incomplete", `${shownName(key)} was not found. ${note}`);
      throw notFound(all.length === 0 ? key : `Sibling ${number} of ${key}`);
    }
    if (call.isJson)
      await terminal.json({ ...recordOf(key, versions), context: Buffer.from(got.context).toString("base64url") });
    else if (versions.length === 1) await printValue(call, key, versions[0]!.bytes!);
    // The bytes of several values could not be told apart.
    else if (!("raw" in flags || "text" in flags))
      await terminal.lines(versions.map((version) => shownValue(version, terminal.isInteractive)));
    if (versions.length > 1)
      throw conflict(key, versions, 'Choose one with --sibling N, or replace them all with "tabring put --force".');
  },
};

/**
 * Reads the key that the first operand names. As in a bucket with default options, "café" is one key however it was
 * typed: an existing key keeps its Unicode form, and a new one is composed.
 */
export async function readKey(store: Store, call: Call): Promise<{ key: string; got: GetResult }> {
  const typed = call.operands[0]!;
  const cut = typed.indexOf("/") + 1;
  const [bucket, name] = [typed.slice(0, cut), typed.slice(cut)];
  const fresh = bucket + composed(name);
  const reads = new Map<string, GetResult>();
  for (const key of spellingsOf(bucket).flatMap((first) => spellingsOf(name).map((rest) => first + rest))) {
    // Another form may be too long for a key, or outside a guest's rights.
    if (key !== typed && key !== fresh && (Buffer.byteLength(key) > 1_024 || !store.can("read", key))) continue;
    const got = await read(store, call, key);
    if (got.clock.length > 0) return { key, got };
    reads.set(key, got);
  }
  return { key: fresh, got: reads.get(fresh)! };
}

export function read(store: Store, call: Call, key: string): Promise<GetResult> {
  return retrying(call, (limits) => store.get(key, { ...limits, ...(hasSoleServer(store, key) && { r: 1 }) }));
}

/** Whether the key's requests may go on with one of two servers, as those of pages do. */
export function hasSoleServer(store: Store, key: string): boolean {
  return soleServerQuorum(store.inspector.view?.view, key as Key) !== undefined;
}

export function notFound(key: string): CommandFailure {
  const hint = key.includes("/") ? "" : ` Keys are written as BUCKET/KEY; "tabring list" shows the buckets.`;
  return new CommandFailure("notFound", `${shownName(key)} has no value.${hint}`);
}

export function conflict(key: string, versions: readonly Version[], advice: string): CommandFailure {
  const writes = versions.map(
    ({ bytes, at = 0, author }, index) =>
      `${index + 1} was ${bytes === null ? "a delete" : "written"} at ${shownTime(at)}${author ? ` by ${author}` : ""}`,
  );
  return new CommandFailure(
    "conflict",
    `${shownName(key)} has ${versions.length} siblings from concurrent writes: ${writes.join(", ")}. ${advice}`,
  );
}

function printValue({ flags, terminal }: Call, key: string, bytes: Uint8Array): Promise<void> {
  if (isSealed(bytes))
    throw new CommandFailure(
      "refused",
      `${shownName(key)} is sealed, and the link has no key that opens it. Use a link with the right "seal=" field.`,
    );
  const stored = textOf(bytes);
  const parsed: unknown = "text" in flags && isJson(stored) ? JSON.parse(stored) : undefined;
  const text = typeof parsed === "string" ? parsed : stored;
  if (!terminal.isInteractive) return terminal.write(isJson(stored) && !("raw" in flags) ? `${text}\n` : bytes);
  if (text === undefined)
    throw usageFailure(`${shownName(key)} is binary, and would garble the terminal`, "Redirect it, or use --json");
  const shown = isJson(text) && text === stored && !("raw" in flags) ? withoutHistory(text) : text;
  return terminal.lines([harmless(shown.replaceAll("\r\n", "\n").replace(/\n$/, ""), "\n\t")]);
}
