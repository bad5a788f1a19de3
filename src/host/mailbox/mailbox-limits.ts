/** The option `mailbox` of `startServer` and `testCluster`. */

import { type Kind, isPlain, kind, parseOptions } from "../driver/arguments.ts";

/** The limits of a server's mailbox. At a limit, a cluster's tabs go on without it. */
export interface MailboxLimits {
  /** For one cluster; 32 MiB by default. Members deposit nothing once their data exceeds 64 MiB. */
  readonly clusterBytesMax: number;
  /** For all clusters whose first hints came from one IPv4 address or IPv6 network; 128 MiB by default. */
  readonly addressBytesMax: number;
  /** For all clusters together; 1 GiB by default. */
  readonly bytesMax: number;
  /** A cluster's hints are deleted once no member has opened it for this long; 90 days by default. */
  readonly unusedMs: number;
}

const DEFAULTS: MailboxLimits = {
  clusterBytesMax: 32 * 2 ** 20,
  addressBytesMax: 128 * 2 ** 20,
  bytesMax: 2 ** 30,
  unusedMs: 90 * 86_400_000,
};

const SIZE = kind("a whole number of bytes, 1 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 1);
const KINDS = {
  clusterBytesMax: SIZE,
  addressBytesMax: SIZE,
  bytesMax: SIZE,
  unusedMs: kind("a number of milliseconds, 1 or more, or Infinity", (ms) => typeof ms === "number" && ms >= 1),
};

/** `nothing` is the error's sentence about what was not done. */
export const mailboxOption = (nothing: string): Kind => ({
  wanted: "true, or an object of limits such as { clusterBytesMax: 1_000_000 }",
  own: (given) => {
    if (typeof given === "boolean") return given;
    return isPlain(given) ? parseOptions("the option `mailbox`", given, KINDS, nothing, "refused") : undefined;
  },
});

export function mailboxLimits(given: boolean | Partial<MailboxLimits> | undefined): MailboxLimits {
  return { ...DEFAULTS, ...(typeof given === "object" && given) };
}
