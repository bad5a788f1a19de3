/** The check that the members in a scenario's option `checking` have; see `README.md`. */

import { utf8Decode } from "../../base/bytes.ts";
import { issuesText } from "../../core/extensions/access/check-issues.ts";
import type { ValueChecks } from "../../core/extensions/access/value-checks.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { idOf } from "./scenario-words.ts";

/** In the bucket "owned", a value belongs to the guest that its first letter names, and "a/b" needs "a". */
const OWNERSHIP: ValueChecks = {
  names: ["owned"],
  issuesOf({ key, value, replaced, kept, writer, versionsOf }) {
    const parent = `owned/${key.split("/")[0]}` as Key;
    if (key.includes("/") && !versionsOf!(parent)?.some((each) => each.value !== null))
      return issuesText([{ message: "No parent" }]);
    const isOwn = (bytes: Uint8Array | null) =>
      bytes === null || idOf(utf8Decode(bytes.subarray(0, 1)) ?? "").startsWith(writer.person);
    return [value, ...replaced, ...kept].every(isOwn) ? undefined : issuesText([{ message: "Not yours" }]);
  },
};

export function checksOf(node: NodeId, words: readonly string[]): ValueChecks | undefined {
  const names = words.flatMap((word) => /^checking=(.*)/.exec(word)?.[1]?.split(",") ?? []);
  return names.some((name) => idOf(name) === node) ? OWNERSHIP : undefined;
}
