/** The check that the members in a scenario's option `checking` have; see `README.md`. */

import { utf8Decode } from "../../base/bytes.ts";
import { issuesText } from "../../core/access/check-issues.ts";
import type { ValueChecks } from "../../core/access/value-checks.ts";
import type { NodeId } from "../../core/protocol/identifiers.ts";
import { idOf } from "./scenario-words.ts";

/** In the bucket "owned", a value belongs to the guest that its first letter names. */
const OWNERSHIP: ValueChecks = {
  names: ["owned"],
  issuesOf({ value, replaced, kept, writer }) {
    const isOwn = (bytes: Uint8Array | null) =>
      bytes === null || idOf(utf8Decode(bytes.subarray(0, 1)) ?? "").startsWith(writer.person);
    return [value, ...replaced, ...kept].every(isOwn) ? undefined : issuesText([{ message: "Not yours" }]);
  },
};

export function checksOf(node: NodeId, words: readonly string[]): ValueChecks | undefined {
  const names = words.flatMap((word) => /^checking=(.*)/.exec(word)?.[1]?.split(",") ?? []);
  return names.some((name) => idOf(name) === node) ? OWNERSHIP : undefined;
}
