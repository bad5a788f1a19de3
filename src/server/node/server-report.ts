/**
 * What a server says about itself in the `report` of its news. Other servers get a `PeerReport`, clients with the
 * secret get the `Redundancy`, and guests get neither.
 */

import * as v from "valibot";
import { isServerAddress } from "../../host/wire/signaling-news.ts";
import type { Redundancy } from "./redundancy.ts";

/** How an erasure learns of the reactions that run on other servers; see `reactions/running-calls.ts`. */
export interface CallsReport {
  /** The number of the sender's latest question, while one is open. */
  readonly asks?: number | undefined;
  /** The numbers of the questions that this report answers, by the node that asks. */
  readonly answers?: Readonly<Record<string, number>> | undefined;
  /** With `answers`: short hashes of the keys whose values the sender's reactions are using. */
  readonly running?: readonly string[] | undefined;
}

export interface PeerReport {
  /** The peer addresses of the sender and of the servers that it has a link to, by node id. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The servers that the sender reaches without the help of another. */
  readonly direct: readonly string[];
  /** Why the sender cannot stand in for another server, such as "is still copying data". */
  readonly fault?: string | undefined;
  /** The names of the sender's reactions. */
  readonly reactions?: readonly string[] | undefined;
  /** Every server with reactions sends this. */
  readonly calls?: CallsReport | undefined;
}

const peerReport = v.object({
  addresses: v.record(v.string(), v.custom<string>(isServerAddress)),
  direct: v.array(v.string()),
  reactions: v.optional(v.array(v.string())),
  calls: v.optional(
    v.object({
      asks: v.optional(v.number()),
      answers: v.optional(v.record(v.string(), v.number())),
      running: v.optional(v.array(v.string())),
    }),
  ),
  fault: v.optional(v.pipe(v.string(), v.regex(/^[ -~]{1,100}$/))),
});
const redundancy = v.object({
  mayFail: v.number(),
  buckets: v.optional(v.number()),
  tables: v.optional(v.number()),
  missing: v.array(v.string()),
});

export const parsePeerReport = (text: string | undefined): PeerReport | undefined => parse(peerReport, text);
export const parseRedundancy = (text: string | undefined): Redundancy | undefined => parse(redundancy, text);

function parse<Value>(schema: v.GenericSchema<Value>, text = ""): Value | undefined {
  try {
    return v.parse(schema, JSON.parse(text));
  } catch {
    return undefined;
  }
}
