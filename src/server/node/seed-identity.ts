/**
 * The server's identity: its node's key pair, and its cluster's id and secret. The identity has its own file, so that
 * the cluster survives corruption of the data. The database holds a second copy, which identifies the owner of the
 * data, and restores a lost identity file.
 */

import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes } from "node:crypto";
import { readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import * as v from "valibot";
import type { Invite } from "../../client/api.ts";
import { crc32 } from "../../base/crc32.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { inClear, isEncrypted } from "../storage/migrations/encrypted-identity.ts";
import { IDENTITY_FILE, copyPathOf, unlessMissing, writePrivate } from "../storage/private-files.ts";

/** Keys in the `meta` store. */
export const IDENTITY_KEY = "seed";
export const SERVERS_KEY = "seed-servers";

const identitySchema = v.strictObject({
  cluster: v.pipe(v.string(), v.regex(/^[A-Za-z0-9_-]{1,64}$/)),
  /** 32 bytes in base64url. */
  secret: v.pipe(v.string(), v.regex(/^[A-Za-z0-9_-]{43}$/)),
  /** Ed25519, PKCS #8 and SPKI, base64. */
  privateKey: v.pipe(v.string(), v.base64()),
  publicKey: v.pipe(v.string(), v.base64()),
});
const fileSchema = v.object({ identity: identitySchema, checksum: v.number() });

export type SeedIdentity = v.InferOutput<typeof identitySchema>;
type Cluster = Pick<Invite, "cluster" | "secret">;

/** Generates the identity of a new node in the given cluster, or in a new cluster. */
export function newIdentity(of?: Cluster): SeedIdentity {
  const pair = generateKeyPairSync("ed25519");
  return {
    cluster: of?.cluster ?? randomBytes(8).toString("hex"),
    secret: of?.secret ?? randomBytes(32).toString("base64url"),
    privateKey: pair.privateKey.export({ type: "pkcs8", format: "der" }).toString("base64"),
    publicKey: pair.publicKey.export({ type: "spki", format: "der" }).toString("base64"),
  };
}

/**
 * As in a tab, the node id is the first 128 bits of the SHA-256 of the raw public key, which follows the SPKI header.
 */
export function nodeOf(identity: SeedIdentity): NodeId {
  return createHash("sha256").update(nodeKeyOf(identity), "hex").digest("hex").slice(0, 32) as NodeId;
}

export function nodeKeyOf({ publicKey }: SeedIdentity): string {
  return Buffer.from(publicKey, "base64").subarray(-32).toString("hex");
}

export function isSameCluster(a: Cluster, b: Cluster): boolean {
  return a.cluster === b.cluster && a.secret === b.secret;
}

export function identityWrite(identity: SeedIdentity): StorageWrite {
  return { store: "meta", key: IDENTITY_KEY, value: new TextEncoder().encode(JSON.stringify(identity)) };
}

export function serversWrite(addresses: readonly string[]): StorageWrite {
  return { store: "meta", key: SERVERS_KEY, value: new TextEncoder().encode(JSON.stringify(addresses)) };
}

/** Parses the identity stored in the database. Returns undefined if it is missing or malformed. */
export function parseIdentity(bytes: Uint8Array | undefined): SeedIdentity | undefined {
  return parse(bytes, identitySchema);
}

/** Whether the public key, and therefore the node id, matches the private key. */
export function hasKeyPair(identity: SeedIdentity): boolean {
  try {
    const key = createPrivateKey({ key: Buffer.from(identity.privateKey, "base64"), type: "pkcs8", format: "der" });
    const publicKey = createPublicKey(key).export({ type: "spki", format: "der" }).toString("base64");
    return publicKey === identity.publicKey;
  } catch {
    return false;
  }
}

export function parseServers(bytes: Uint8Array | undefined): readonly string[] | undefined {
  return parse(bytes, v.array(v.string()));
}

export async function readIdentityFile(folder: string): Promise<SeedIdentity | "missing" | "corrupt"> {
  const bytes = await unlessMissing(readFile(join(folder, IDENTITY_FILE)));
  if (bytes === undefined) return "missing";
  const file = parse(await inClear(bytes, folder), fileSchema);
  return file !== undefined && file.checksum === checksumOf(file.identity) ? file.identity : "corrupt";
}

/** Writes the identity file unless it is current. If a corrupt file was moved aside, returns its new path. */
export async function writeIdentityFile(folder: string, identity: SeedIdentity): Promise<string | undefined> {
  const path = join(folder, IDENTITY_FILE);
  const found = await readIdentityFile(folder);
  const isSame = typeof found === "object" && found.publicKey === identity.publicKey && isSameCluster(found, identity);
  if (isSame && !isEncrypted(await readFile(path))) return undefined;
  const copy = found === "corrupt" ? await copyPathOf(path, "damaged") : undefined;
  if (copy !== undefined) await rename(path, copy);
  const text = `${JSON.stringify({ identity, checksum: checksumOf(identity) }, null, 2)}\n`;
  await writePrivate(path, Buffer.from(text));
  return copy;
}

function checksumOf({ cluster, secret, privateKey, publicKey }: SeedIdentity): number {
  return crc32(Buffer.from([cluster, secret, privateKey, publicKey].join()));
}

/** The decoder drops a byte order mark, which an editor may have added. */
function parse<Value>(bytes: Uint8Array | undefined, schema: v.GenericSchema<Value>): Value | undefined {
  try {
    return bytes === undefined ? undefined : v.parse(schema, JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return undefined;
  }
}
