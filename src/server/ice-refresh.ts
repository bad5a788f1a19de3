/** Periodically refreshes the list of STUN and TURN servers that the server sends to tabs. */

import type { IceServer, IceServers } from "../client/api.ts";
import { InvalidArgumentError } from "../host/driver/arguments.ts";
import { ICE_SERVERS_WANTED, checkIceServers } from "../host/wire/ice-list.ts";
import { NOTHING_STARTED } from "./option-kinds.ts";

const REFRESH_MS = 60_000;

/** Rejects with an `InvalidArgumentError` if the `iceServers` function fails or returns an invalid list. */
export async function iceServersOf(given: IceServers, safe = NOTHING_STARTED): Promise<readonly IceServer[]> {
  if (typeof given !== "function") return given;
  let what: string;
  try {
    const list = checkIceServers(await given());
    if (typeof list !== "string") return list;
    what = `returned an invalid list: ${list}`;
  } catch (error) {
    what = `failed (${String(error)})`;
  }
  throw new InvalidArgumentError(`The function \`iceServers\` ${what}. ${safe} It must return ${ICE_SERVERS_WANTED}.`);
}

/** The STUN addresses of a list. They need no password, and cost their operator almost nothing. */
export function stunServersIn(list: readonly IceServer[]): IceServer[] {
  return list
    .map(({ urls }) => ({ urls: [urls].flat().filter((url) => url.startsWith("stun")) }))
    .filter(({ urls }) => urls.length > 0);
}

/** Returns a function that stops the refresh. */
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
