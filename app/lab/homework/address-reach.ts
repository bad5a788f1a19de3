/** Tells from a host name who can open a link to it. */

import { isOwnAddress } from "../../shared/server.ts";

const PRIVATE = [
  // RFC 1918, link-local, and the shared address space that VPNs use.
  /^(10\.\d+|192\.168|172\.(1[6-9]|2\d|3[01])|169\.254|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.\d+\.\d+$/,
  /^\[(f[cd][\da-f]{2}|fe[89ab][\da-f]):/,
  /\.(local|lan|internal|home|home\.arpa)$/,
  /^[^.:]+$/,
];

export function reachOf(hostname: string): "computer" | "network" | "public" {
  if (hostname === "" || isOwnAddress(hostname)) return "computer";
  return PRIVATE.some((pattern) => pattern.test(hostname)) ? "network" : "public";
}
