/**
 * `tabring put` and `tabring delete`. Both replace what the key has now, but not the siblings of a conflict that the
 * user has not seen.
 */

import { randomBytes } from "node:crypto";
import type { PutOptions, Store } from "../src/client/api.ts";
import { AccessError } from "../src/base/errors.ts";
import { isSealed } from "../src/client/store/buckets/value-cipher.ts";
import { decodeText } from "../src/host/driver/text-encodings.ts";
import { messageOf } from "../src/server/storage/private-files.ts";
import { assertOneOf, durationOf, usageFailure } from "./arguments.ts";
import { splitPath, viewsOf } from "./bucket-entries.ts";
import { assertDataOnline, retrying } from "./cluster-waits.ts";
import type { Call, Command, Flags } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { conflict, hasSoleServer, notFound, read, readKey } from "./get.ts";
import { parseJson } from "../src/host/driver/json-text.ts";
import { shownName } from "./printable.ts";
import { noteTable } from "./tables.ts";
import { cipherOf, isJson, versionsOf } from "./values.ts";

/** A value has at most 1 MiB, but its text may arrive as UTF-16. */
const INPUT_BYTES_MAX = 2 * 1_048_576 + 2;
const EXPIRES_MS_MAX = 36_500 * 86_400_000;

/** Begins with a bracket, a quote or a comment, or with a line that is a value. Anything else is taken for prose. */
const MEANT_AS_JSON = /^\s*([[{"]|\/[/*]|(-?[\d.]+|true|false|null)[ \t,]*[\r\n])/;

const REPLACING: Flags = {
  force: ["", "replace all siblings of a conflict"],
  context: ["CONTEXT", 'replace only the versions that an earlier "tabring get --json" saw'],
};

export const put: Command = {
  summary: "write a value",
  operands: ["BUCKET/KEY", "[VALUE]"],
  details: `Replaces the key's value. VALUE is JSON, as in a bucket with default options. Without VALUE, or with "-",
it is read from standard input. Exits with 4 if the key has siblings, before or after the write.

  tabring put cards/7 '{"title": "Buy milk"}'
  tabring put notes/today --text 'buy milk'
  tabring put photos/logo --raw < logo.png`,
  flags: {
    text: ["", "store VALUE as a JSON string"],
    raw: ["", "store the exact bytes, for a bucket with its own codec"],
    sealed: ["", "encrypt the value with the link's sealing key"],
    expires: ["TIME", "delete the value after this time, such as 30m or 7d"],
    ...REPLACING,
  },
  async run(call) {
    const { flags, operands } = call;
    assertOneOf(flags, "text", "raw");
    assertOneOf(flags, "force", "context");
    if (!/^[^/]+\/./s.test(operands[0]!))
      throw usageFailure(`${JSON.stringify(operands[0])} lacks a bucket or a key`, "Use BUCKET/KEY, as in notes/today");
    const { expires } = flags;
    const expiry = expires === undefined ? {} : { expiresMs: durationOf("expires", expires, EXPIRES_MS_MAX) };
    const plain = await valueOf(call);
    const store = await call.connect();
    const cipher = "sealed" in flags ? cipherOf(store) : undefined;
    if ("sealed" in flags && cipher === undefined)
      throw usageFailure("--sealed needs a sealing key, but the link has none", 'Use a link with a "seal=" field');
    const { key, context, versions } = await prepare(store, call);
    for (const { bytes } of versions) {
      if (bytes === null || !isSealed(bytes)) continue;
      if (cipher === undefined)
        throw new CommandFailure(
          "refused",
          `${shownName(key)} is sealed. Nothing was changed. Use --sealed, or delete the key to store plaintext.`,
        );
      // Throws if the value has another key, whose users could not read the new value.
      cipher.open(key, bytes);
    }
    if (cipher === undefined && versions.every(({ bytes }) => bytes === null)) await refuseSealedBucket(store, key);
    await write(store, call, key, cipher?.seal(key, plain) ?? plain, { context, ...expiry });
  },
};

export const remove: Command = {
  summary: "delete a key",
  operands: ["BUCKET/KEY"],
  details: `Deletes the key's value. Exits with 3 if it has none, and with 4 if it has siblings,
before or after the delete.

  tabring delete notes/today`,
  flags: REPLACING,
  async run(call) {
    assertOneOf(call.flags, "force", "context");
    const store = await call.connect();
    const { key, context, versions } = await prepare(store, call);
    if (versions.length === 0) throw notFound(key);
    await write(store, call, key, null, { context });
  },
};

/**
 * A new key has no value that shows whether its bucket is sealed, so its first neighbour decides. Only a link with a
 * sealing key pays for this list. A guest may be unable to list the bucket, so it asks for the key's own folder.
 */
async function refuseSealedBucket(store: Store, key: string): Promise<void> {
  if (store.invite.seal === undefined) return;
  const { bucket, rest } = splitPath(key);
  const prefix = store.status.guest === undefined ? "" : rest.slice(0, rest.lastIndexOf("/") + 1);
  const [neighbour] = await viewsOf(store, bucket)
    .all.list({ prefix, limit: 1 })
    .catch((error: unknown) => {
      if (error instanceof AccessError) return [];
      throw error;
    });
  if (neighbour?.value.some(isSealed))
    throw new CommandFailure(
      "refused",
      `The bucket ${shownName(bucket)} has sealed values, but this value would be stored as plaintext. Nothing was ` +
        "changed. Use --sealed, or another bucket.",
    );
}

/** Reads the key, and returns the context of the versions to replace. */
async function prepare(store: Store, call: Call) {
  const { flags } = call;
  const given = flags["context"] === undefined ? undefined : new Uint8Array(Buffer.from(flags["context"], "base64url"));
  const { key, got } = await readKey(store, call);
  const versions = versionsOf(got);
  assertDataOnline(store);
  if (versions.length === 0) await noteTable(store, call);
  if (versions.length > 1 && given === undefined && !("force" in flags))
    throw conflict(key, versions, 'Nothing was changed. See them with "tabring get", and replace them with --force.');
  return { key, context: given ?? got.context, versions };
}

async function write(store: Store, call: Call, key: string, value: Uint8Array | null, options: PutOptions) {
  // With one id, the retries take effect once.
  const all = { ...options, operation: randomBytes(16).toString("hex"), ...(hasSoleServer(store, key) && { w: 1 }) };
  const { siblings, report } = await retrying(call, (limits) =>
    value === null ? store.delete(key, { ...all, ...limits }) : store.put(key, value, { ...all, ...limits }),
  );
  const versions = siblings > 1 ? versionsOf(await read(store, call, key)) : [];
  const hasConflict = versions.length > (value === null ? 0 : 1);
  if (call.isJson) await call.terminal.json({ key, copies: report.answered.length, conflict: hasConflict });
  if (hasConflict)
    throw new CommandFailure(
      "conflict",
      `The write was stored, but somebody else has written ${shownName(key)} too, and both are kept as siblings. ` +
        'See them with "tabring get".',
    );
}

async function valueOf(call: Call): Promise<Uint8Array> {
  const { operands, flags } = call;
  const [, given = "-"] = operands;
  const bytes = given === "-" ? await readInput(call) : Buffer.from(given);
  if ("raw" in flags) return bytes;
  const text = given === "-" ? decodeInput(bytes) : given.replace(/^\uFEFF/, "");
  // `echo` and editors end their text with a line break that is not part of it.
  if ("text" in flags) return Buffer.from(JSON.stringify(given === "-" ? text.replace(/\r?\n$/, "") : text));
  // JSON has no raw line breaks in its strings, so this changes only the layout.
  if (isJson(text)) return Buffer.from(text.trim().replace(/\r\n?/g, "\n"));
  if (MEANT_AS_JSON.test(text))
    try {
      parseJson(text, "strict");
    } catch (error) {
      throw usageFailure(`The value cannot be stored: ${messageOf(error)}`, "Correct it, and run the command again");
    }
  throw usageFailure(
    `The value is ${/^\s*$/.test(text) ? "empty" : "not JSON"}, so applications could not read it`,
    "Use --text to store it as a string, or --raw to store its bytes",
  );
}

async function readInput({ terminal: { input } }: Call): Promise<Uint8Array> {
  if (input === undefined) throw usageFailure("VALUE is missing", "Pass it as an argument, or on standard input");
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of input) {
    if ((length += chunk.length) > INPUT_BYTES_MAX)
      throw usageFailure("The value is larger than the limit of 1 MiB", "Store large files with tabring/files");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function decodeInput(bytes: Uint8Array): string {
  try {
    return decodeText(bytes, "strict");
  } catch (error) {
    throw usageFailure(`The input is not text: ${messageOf(error)}`, "To store its bytes, use --raw");
  }
}
