/**
 * `tabring.address` tells commands such as `tabring export` where the server of a data folder listens, because the port
 * may have been chosen at random and the public address may be unreachable from this computer.
 */

import { readFile, stat } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Server as TlsServer } from "node:tls";
import { DEFAULT_HOST } from "../http/listening.ts";
import type { ServerOptions } from "../server-options.ts";
import { PRIVATE_MODE, unlessMissing, writeIfChanged } from "./private-files.ts";

const FILE = "tabring.address";
const LOOPBACK_OF: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

/** Identifies the folder itself, so that a copy of it does not lead to the original's server. */
const inodeOf = async (folder: string): Promise<string> => String((await stat(folder, { bigint: true })).ino);

/** Call this while holding the folder's lock. A failure is ignored, because a server must also start on a full disk. */
export async function recordAddress(
  { dataFolder, http, host = DEFAULT_HOST, address: publicAddress }: ServerOptions & { readonly dataFolder: string },
  { port, signalAddress }: { readonly port: number; readonly signalAddress: string },
): Promise<void> {
  const bound = http === undefined ? host : (http.address() as Partial<AddressInfo>).address;
  const local = bound === undefined || http instanceof TlsServer ? undefined : (LOOPBACK_OF[bound] ?? bound);
  const address = local ? `ws://${local.includes(":") ? `[${local}]` : local}:${port}/signal` : signalAddress;
  try {
    const isLocalTls = http instanceof TlsServer && publicAddress === undefined;
    const text = JSON.stringify({ address, folder: await inodeOf(dataFolder), ...(isLocalTls && { isLocalTls }) });
    await writeIfChanged(join(dataFolder, FILE), `${text}\n`, PRIVATE_MODE);
  } catch {
    // The commands then ask for a link instead.
  }
}

interface RecordedAddress {
  /** A WebSocket address. */
  readonly address: string;
  /** Whether it is an address of this computer, for which the application's certificate was not issued. */
  readonly isLocalTls: boolean;
}

/** The address of the last server that started on this very folder, if it is known. */
export async function recordedAddress(folder: string): Promise<RecordedAddress | undefined> {
  const text = await unlessMissing(readFile(join(folder, FILE), "utf8"));
  const [, address, inode, tls] = /^{"address":"(wss?:[^"]+)","folder":"(\d+)"(,"isLocalTls")?/.exec(text ?? "") ?? [];
  return inode === (await inodeOf(folder)) ? { address: address!, isLocalTls: tls !== undefined } : undefined;
}
