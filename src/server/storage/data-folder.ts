/**
 * Opens a server's data folder: its database and its identity. A new cluster is created only in a folder that has no
 * trace of an earlier one.
 */

import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { StorageError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { STORE_NAMES } from "../../host/driver/memory-storage.ts";
import { ACCESS_KEY, META_KEY } from "../../host/driver/node-disk.ts";
import type { Storage, StorageWrite } from "../../host/driver/ports.ts";
import { type Found, SALVAGE_ADVICE } from "./database-opening.ts";
import { type Readable, hasTables, pagesOf } from "./database.ts";
import { FileStorage, throwUncaught } from "./file-storage.ts";
import { holdGuests } from "./guest-hold.ts";
import { decrypterOf, inClear, isEncrypted, lostKeyError } from "./migrations/encrypted-identity.ts";
import { markEarlierSnapshot } from "./migrations/unmarked-snapshot.ts";
import { type WriteCheck, checkWrite, nodeStateOf, writesAfterLoss } from "./lost-writes.ts";
import { COPY_FILE, DEVELOPMENT_KEY, IDENTITY_FILE, causeOf, writeIfChanged } from "./private-files.ts";
import {
  IDENTITY_KEY,
  SERVERS_KEY,
  type SeedIdentity,
  hasKeyPair,
  isSameCluster,
  identityWrite,
  serversWrite,
  newIdentity,
  nodeKeyOf,
  nodeOf,
  parseIdentity,
  parseServers,
  readIdentityFile,
  writeIdentityFile,
} from "../node/seed-identity.ts";
import {
  SECRETS_KEY,
  type SecretHistory,
  type SecretOptions,
  firstHistory,
  historyWrite,
  isRetired,
  parseHistory,
  planSecret,
} from "../node/secret-change.ts";

export interface DataFolderOptions extends SecretOptions {
  readonly dataFolder: string;
  readonly salvage?: boolean | undefined;
  readonly leave?: boolean | undefined;
  readonly dataBytesMax?: number | undefined;
  readonly onNotice?: (text: string) => void;
  readonly onFailure?: ((error: StorageError) => void) | undefined;
  /** Called with what is left of a database that has lost writes, before any file is changed. It may reject. */
  readonly onLoss?: (disk: Readable) => Promise<void>;
}

export interface DataFolder {
  readonly storage: FileStorage;
  readonly node: NodeId;
  readonly nodeKey: string;
  readonly privateKey: string;
  readonly cluster: string;
  readonly secret: string;
  readonly formerSecrets: SecretHistory;
  /** The addresses of the cluster's other servers. Undefined if this server may bootstrap the cluster. */
  readonly servers: readonly string[] | undefined;
}

/** Rejects with a StorageError if the folder is in use, is corrupt, or belongs to a cluster other than `invite`'s. */
export async function openDataFolder(options: DataFolderOptions): Promise<DataFolder> {
  const { dataFolder: folder, invite, dataBytesMax, onNotice = () => {} } = options;
  // Opening would create a folder whose name was mistyped.
  if (options.leave === true && !existsSync(folder)) throw notMember(folder);
  await markEarlierSnapshot(folder);
  // Until the folder is open, a failure rejects this call instead.
  let onFailure = (_: StorageError): void => {};
  const storage = new FileStorage({
    folder,
    dataBytesMax,
    onNotice,
    onFailure: (error) => onFailure(error),
    salvage: options.salvage === true ? await salvageCheck(options) : undefined,
    prepare: (disk, found) => prepare(options, disk, found),
  });
  await storage.open();
  const isCopy = existsSync(join(folder, COPY_FILE));
  let identity: SeedIdentity;
  try {
    if (isCopy) checkCopy(options);
    await changeSecret(storage, options);
    identity = (await storedIdentity(storage, folder)).identity!;
  } catch (error) {
    await storage.close();
    throw error;
  }
  const [serverBytes, historyRow] = await storage.read(
    [SERVERS_KEY, SECRETS_KEY].map((key) => ({ store: "meta", key })),
  );
  // On a full disk, the identity stays encrypted until a later start.
  if ((await storedIdentity(storage, folder)).isEncrypted)
    await storage.commit([identityWrite(identity)], "strict").catch(() => {});
  onFailure = options.onFailure ?? throwUncaught;
  await saveIdentity(storage, folder, onNotice);
  await hideFromGit(folder);
  const known = parseServers(serverBytes);
  const servers = isCopy ? known && [] : known;
  // An invite link always names a server, so on the command line only a salvage can bootstrap the cluster again.
  const isAlone = invite?.seeds.length === 0 || options.salvage === true;
  const bootstraps = invite?.found === true && isAlone && known?.length === 0;
  const { cluster, secret } = identity;
  return {
    storage,
    node: nodeOf(identity),
    nodeKey: nodeKeyOf(identity),
    privateKey: identity.privateKey,
    cluster,
    secret,
    formerSecrets: parseHistory(historyRow),
    servers: bootstraps ? undefined : servers,
  };
}

/** The identity in the database, and whether it is still encrypted there. */
async function storedIdentity(disk: Readable, folder: string) {
  const [row] = await disk.read([{ store: "meta", key: IDENTITY_KEY }]);
  return { identity: parseIdentity(await inClear(row, folder)), isEncrypted: isEncrypted(row) };
}

/** The other servers would take a copy for a restart of the original, which would lose its links and its vote. */
function checkCopy({ dataFolder, invite, leave, onNotice }: DataFolderOptions): void {
  const fact = `The data folder ${dataFolder} is a copy of another server's, and holds the same node`;
  const advice = `To replace the original, stop it for good and delete ${join(dataFolder, COPY_FILE)}.`;
  if (leave === true || (invite?.seeds.length ?? 0) > 0)
    throw new StorageError(
      `${fact}, so it must not contact the cluster. No data was changed. Omit --invite and --leave (the options ` +
        `\`invite\` and \`leave\`). ${advice}`,
    );
  onNotice?.(
    `${fact}, so this server connects to no other server. Read it with the command line or a private window, never ` +
      `with a browser that uses the original. ${advice}`,
  );
}

/**
 * The commit to the database decides. After a crash before the identity file is replaced, the next start finds a
 * retired secret in that file and updates it.
 */
async function changeSecret(storage: FileStorage, options: DataFolderOptions): Promise<void> {
  const { dataFolder: folder, onNotice } = options;
  const [historyRow, serversRow] = await storage.read(
    [SECRETS_KEY, SERVERS_KEY].map((key) => ({ store: "meta", key })),
  );
  const stored = (await storedIdentity(storage, folder)).identity!;
  const before = parseHistory(historyRow);
  const current = currentSecret(stored, await readIdentityFile(folder), before);
  const { secret, history, notice } = planSecret({ ...stored, secret: current }, before, options);
  const writes = history === before ? [] : [historyWrite(history)];
  if (secret !== stored.secret) {
    writes.push(identityWrite({ ...stored, secret }));
    // A known server may belong to the excluded member, so it must not be dialled or appear in the new link.
    if (serversRow !== undefined) writes.push(serversWrite([]));
  }
  if (writes.length > 0) await storage.commit(writes, "strict");
  // Remove the old secret from the database, so that a later salvage cannot bring it back.
  if (secret !== stored.secret) await storage.compact();
  if (notice !== undefined) onNotice?.(notice);
}

/** The identity file has the newer secret if the database has lost the change, or was restored from a backup. */
function currentSecret(stored: SeedIdentity, file: SeedIdentity | string, history: SecretHistory): string {
  const isSameNode = typeof file === "object" && file.publicKey === stored.publicKey;
  return isSameNode && !isRetired(history, file.secret) ? file.secret : stored.secret;
}

export function rememberServers(storage: Storage, addresses: readonly string[]): Promise<void> {
  return storage.commit([serversWrite(addresses)], "strict");
}

/** Resets a departed node's closed folder in one commit, so that the server can rejoin the cluster as a new node. */
export async function renewIdentity(dataFolder: string, onNotice: (text: string) => void = () => {}): Promise<void> {
  const { storage, servers = [], ...cluster } = await openDataFolder({ dataFolder, onNotice, onFailure: () => {} });
  try {
    const writes: StorageWrite[] = [];
    for (const store of STORE_NAMES)
      for await (const page of pagesOf(storage, store))
        for (const [key] of page) if (store !== "meta" || key !== SECRETS_KEY) writes.push({ store, key, value: null });
    writes.push(identityWrite(newIdentity(cluster)), serversWrite(servers));
    await storage.commit(writes, "strict");
    await saveIdentity(storage, dataFolder, onNotice);
    await storage.compact();
  } finally {
    await storage.close();
  }
}

function notMember(folder: string): StorageError {
  return new StorageError(
    `The data folder ${folder} belongs to no member of a cluster: its server has left already, or never joined. ` +
      "Nothing was changed. Check --data, or omit --leave (the options `dataFolder` and `leave`).",
  );
}

/** Checks the folder's identity. Returns the writes that initialize a new database or compensate for lost writes. */
async function prepare(options: DataFolderOptions, disk: Readable, found: Found): Promise<StorageWrite[]> {
  const { dataFolder: folder, invite, salvage = false } = options;
  const view = (await nodeStateOf(disk))?.view;
  // Otherwise the server would create a cluster, or join one, only in order to leave it.
  if (options.leave === true && view === undefined) throw notMember(folder);
  if (found.isNew)
    return [
      identityWrite(newIdentity(invite)),
      ...(invite ? [serversWrite([])] : []),
      ...firstHistory(options, folder),
    ];
  const [historyRow, accessRow, serversRow, developmentRow] = await disk.read(
    [SECRETS_KEY, ACCESS_KEY, SERVERS_KEY, DEVELOPMENT_KEY].map((key) => ({ store: "meta", key })),
  );
  if (developmentRow !== undefined)
    throw new StorageError(
      `The data folder ${folder} belongs to the development mode, and to no cluster. Nothing was changed. Choose ` +
        "another folder, or open this one with `tabring dynamodb-dev --data`.",
    );
  const file = await readIdentityFile(folder);
  const inFile = typeof file === "object" ? file : undefined;
  const { identity: stored, isEncrypted: needsKey } = await storedIdentity(disk, folder);
  const history = parseHistory(historyRow);
  // The identity in the database wins. The file names a different node only if a renewal did not get to update it.
  const known = stored === undefined ? inFile : { ...stored, secret: currentSecret(stored, file, history) };
  if (
    inFile !== undefined &&
    known !== undefined &&
    !isSameCluster(inFile, known) &&
    !isRetired(history, inFile.secret)
  )
    throw new StorageError(
      `${join(folder, IDENTITY_FILE)} belongs to the cluster ${inFile.cluster}, but ${found.file} has another id or ` +
        `secret (cluster ${known.cluster}). Nothing was changed. Restore both files from the same backup, or move ` +
        "the one that does not belong here out of the folder.",
    );
  if (known !== undefined) checkInvite(known, history, options);
  if (needsKey && known === undefined && !(salvage && invite !== undefined)) throw lostKeyError(folder);
  if (known === undefined && !(salvage && invite !== undefined))
    throw new StorageError(
      `The data folder ${folder} has been used, but the cluster's identity is neither in ${found.file} nor in ` +
        `${IDENTITY_FILE}. Nothing was changed. Restore the folder from a backup, or start the server once with ` +
        "--salvage and --invite with a link of the cluster (the options `salvage` and `invite`). To start a new " +
        "cluster, choose another folder.",
    );
  if (stored === undefined) {
    found.fault ||= "lacks the identity that every database begins with";
    found.hasLost = true;
    if (!salvage)
      throw new StorageError(`${join(folder, found.file)} ${found.fault}. Nothing was changed. ${SALVAGE_ADVICE}`);
  }
  if (!found.hasLost) return [];
  await options.onLoss?.(disk);
  // The lost writes may include revocations.
  if (accessRow !== undefined) await holdGuests(folder);
  const writes = await writesAfterLoss(disk, found.hadTables || (await hasTables(disk)));
  writes.push(identityWrite(known ?? newIdentity(invite)));
  // A new node must not adopt the state of the node whose identity was lost.
  if (known === undefined) writes.push({ store: "meta", key: META_KEY, value: null });
  // A node that has lost its view of the cluster waits for a member instead of bootstrapping a second time.
  if ((known === undefined || view === undefined) && !serversRow) writes.push(serversWrite([]));
  return writes;
}

function checkInvite(known: SeedIdentity, history: SecretHistory, { invite, newSecret }: DataFolderOptions): void {
  if (invite === undefined || isSameCluster(known, invite)) return;
  const hasSameId = known.cluster === invite.cluster;
  // `planSecret` decides these cases.
  if (hasSameId && (newSecret || isRetired(history, invite.secret))) return;
  throw new StorageError(
    `The data folder belongs to the cluster ${known.cluster}, and the invite has another id or secret. Nothing was ` +
      "changed. Choose another data folder, or omit the invite." +
      (hasSameId ? " If the cluster has a new secret, add --new-secret (the option `newSecret`)." : ""),
  );
}

/** The identity in the database has no checksum of its own, so a corrupt copy is used only as a last resort. */
async function salvageCheck({ dataFolder, invite }: DataFolderOptions): Promise<WriteCheck> {
  const hasFile = typeof (await readIdentityFile(dataFolder).catch(() => "missing")) === "object";
  const decrypt = await decrypterOf(dataFolder);
  return (write) => {
    if (write.store !== "meta" || (write.key !== IDENTITY_KEY && write.key !== SERVERS_KEY)) return checkWrite(write);
    if (write.key === SERVERS_KEY) return parseServers(write.value ?? undefined) ? "unverifiable" : "unsound";
    const identity = parseIdentity(decrypt(write.value ?? undefined));
    if (identity === undefined) return "unsound";
    if (hasFile || (invite !== undefined && !isSameCluster(identity, invite))) return "unverifiable";
    return hasKeyPair(identity) ? "sound" : "unsound";
  };
}

/** A failure does not stop the server, because the database has the identity too. */
async function saveIdentity(disk: Readable, folder: string, notice: (text: string) => void): Promise<void> {
  const path = join(folder, IDENTITY_FILE);
  try {
    const { identity } = await storedIdentity(disk, folder);
    const copy = await writeIdentityFile(folder, identity!);
    if (copy !== undefined)
      notice(`${path} was corrupt and has been restored from the database. It is kept as ${copy}.`);
  } catch (error) {
    notice(
      `${path} could not be written: ${causeOf(error)}. Until the next start, only the database has the identity.`,
    );
  }
}

/** Keeps the secret out of the project's repository. Does nothing if the folder also contains unrelated files. */
async function hideFromGit(folder: string): Promise<void> {
  try {
    if ((await readdir(folder)).every((name) => name.startsWith("tabring.")))
      await writeIfChanged(join(folder, ".gitignore"), "tabring.*\n.gitignore\n");
  } catch {
    // A server must also start on a full disk.
  }
}
