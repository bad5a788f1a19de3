/** The value of `--ice`: STUN addresses, or a JSON file with STUN and TURN servers. */

import { existsSync } from "node:fs";
import type { IceServer, IceServers } from "../src/client/api.ts";
import { checkIceServers } from "../src/host/wire/ice-list.ts";
import { decodeText } from "../src/host/driver/text-encodings.ts";
import { readUserFile } from "../src/server/user-files.ts";
import { parseJson } from "../src/host/driver/json-text.ts";

export const ICE_FLAG_ADVICE =
  "Use --ice stun:HOST,stun:HOST. TURN needs a password, so pass a JSON file with up to 16 servers, such as " +
  '[{ "urls": "turn:HOST", "username": "…", "credential": "…" }]';

/**
 * Parses the value of `--ice`. A file is validated now and read again on each call of the returned function, because
 * TURN passwords often expire. Errors name the cause and never quote a password.
 *
 * The file holds an array of servers, one server, or `{ "iceServers": […] }`. It may be UTF-8 or UTF-16, and may have a
 * byte order mark, comments and trailing commas.
 */
export function iceServersOfFlag(value: string): IceServers {
  if (/^\s*[[{]/.test(value) && !existsSync(value))
    throw new Error("--ice takes the path of a JSON file, not its contents");
  if (!/^\s*(stun|turn)s?:/i.test(value)) {
    readIceFile(value);
    return () => readIceFile(value);
  }
  const list = checkIceServers([{ urls: value.trim().split(/\s*,\s*/) }]);
  if (typeof list === "string") throw new Error(`--ice has an invalid server list: ${list.replace(/^server 1/, "it")}`);
  return list;
}

function readIceFile(path: string): IceServer[] {
  try {
    const list = checkIceServers(unwrapped(parseJson(decodeText(readUserFile(path), "strict"), "lenient")));
    if (typeof list === "string") throw new Error(list);
    return list;
  } catch (error) {
    const { message } = error as Error;
    throw new Error(`The --ice file is invalid. In ${JSON.stringify(path)}: ${message}`, { cause: error });
  }
}

/** Accepts a whole `RTCConfiguration` or a single server, as TURN providers and tutorials often supply them. */
function unwrapped(given: unknown): unknown {
  if (typeof given !== "object" || given === null || Array.isArray(given)) return given;
  const { iceServers, iceTransportPolicy = "all" } = given as Record<string, unknown>;
  // A relay-only policy is meant to hide the addresses of devices, so it must not be ignored silently.
  if (iceTransportPolicy !== "all") throw new Error("`iceTransportPolicy` is not supported; remove it");
  if ("urls" in given) return [given];
  if (iceServers === undefined) throw new Error("it is an object without `iceServers`");
  return Array.isArray(iceServers) ? iceServers : [iceServers];
}
