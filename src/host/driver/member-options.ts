/** Validates the options that all members of a cluster share, so that tabs and servers accept the same values. */

import type { ClusterParameters, Config } from "../../core/dynamo/protocol/config.ts";
import { ANY, type Kind, type Kinds, TEXT, isPlain, kind, parseArgument, parseOptions } from "./arguments.ts";

const QUORUM: Kinds<ClusterParameters> = {
  n: ANY,
  r: ANY,
  w: ANY,
  partitions: ANY,
  placement: ANY,
  tokensPerNode: ANY,
};

/** Infinity means never. */
export const SPAN = kind("a number of milliseconds, 0 or more", (given) => typeof given === "number" && given >= 0);

/** The `history` option: a retention policy for each bucket. */
const history = (nothing: string): Kind => ({
  wanted: "an object such as { carts: { keepMs: 86400000 } }",
  own: (given) => {
    if (!isPlain(given)) return undefined;
    const kept = Object.entries(given).map(([bucket, policy]) => {
      const { keepMs } = parseOptions(`the history of ${bucket}`, policy, { keepMs: SPAN }, nothing);
      return [bucket, { keepMs: parseArgument(`The \`keepMs\` of ${bucket}`, keepMs, SPAN, nothing) }];
    });
    return Object.fromEntries(kept) as Config["history"];
  },
});

const MERGES: Kind = {
  wanted: "an object of functions, such as { union: mergeOf(json(), union) }",
  own: (given) =>
    isPlain(given) && Object.values(given).every((merge) => typeof merge === "function") ? { ...given } : undefined,
};

/** `nothing` is the error's sentence about what was not done. Ranges are validated where the options are used. */
export function memberOptions(nothing: string) {
  return {
    quorum: {
      wanted: "an object such as { n: 3, r: 2, w: 2 }",
      own: (given: unknown) => parseOptions("quorum", given, QUORUM, nothing, "refused"),
    },
    reapAfterMs: SPAN,
    removeAfterMs: SPAN,
    dormantAfterMs: SPAN,
    label: TEXT,
    history: history(nothing),
    merges: MERGES,
  };
}
