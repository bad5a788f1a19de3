/** Keeps the list of STUN and TURN servers fresh that a server hands out. */

import type { IceServer, IceServers } from "../../src/api.ts";
import { InvalidArgumentError } from "../../src/driver/arguments.ts";
import { ICE_SERVERS_WANTED, checkIceServers } from "../../src/wire/ice-list.ts";
import { NOTHING_STARTED } from "../server-options.ts";

const REFRESH_MS = 60_000;

/** Rejects with an `InvalidArgumentError` if the function fails or returns no valid list. */
export async function iceServersOf(given: IceServers, safe = NOTHING_STARTED): Promise<readonly IceServer[]> {
  if (typeof given !== "function") return given;
  let what: string;
  try {
    const list = checkIceServers(await given());
    if (typeof list !== "string") return list;
    what = `returned no valid list: ${list}`;
  } catch (error) {
    what = `failed (${String(error)})`;
  }
  throw new InvalidArgumentError(`The function \`iceServers\` ${what}. ${safe} It must return ${ICE_SERVERS_WANTED}.`);
}

/** Returns the function that stops it. */
export function refreshIceServers(
  given: IceServers,
  handOut: (list: readonly IceServer[]) => void,
  notice: (text: string) => void,
): () => void {
  if (typeof given !== "function") return () => {};
  const timer = setInterval(() => {
    iceServersOf(given, "Tabs keep the last list.").then(handOut, (error: unknown) => notice(String(error)));
  }, REFRESH_MS);
  return () => clearInterval(timer);
}
