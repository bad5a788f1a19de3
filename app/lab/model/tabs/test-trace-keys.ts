/** Finds the keys that a test used, and the writes that waited on its devices. */

import type { Key } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { keyOfRecord } from "../../../../src/core/dynamo/ring/address.ts";
import type { Outbox, TraceLine } from "./test-trace-format.ts";

/**
 * Returns the keys in the order in which they are likely to explain a failure: those that the error names, those still
 * in an outbox, the written ones and the read ones, each with the latest first. Tabring's own keys come last.
 */
export function keysIn(ordered: readonly TraceLine[], error: string | undefined): Key[] {
  const [written, read]: [string[], string[]] = [[], []];
  const outboxes = new Map<string, Outbox>();
  for (const line of ordered) {
    if (line.what === "stored" && line.store === "records") written.push(keyOfRecord(line.address));
    if (line.what === "step" && typeof line.event["key"] === "string")
      (line.event["kind"] === "client-put" ? written : read).push(line.event["key"]);
    if (line.what !== "state" || line.outbox === undefined) continue;
    outboxes.set(line.party, line.outbox);
    written.push(...line.outbox.map(({ key }) => key));
  }
  const unsent = [...outboxes.values()].flat().map(({ key }) => key);
  const keys = [...new Set([...unsent, ...written.reverse(), ...read.reverse()])] as Key[];
  const rank = (key: string): number => (key.startsWith("$") ? 2 : error?.includes(JSON.stringify(key)) ? 0 : 1);
  return keys.sort((a, b) => rank(a) - rank(b));
}

/** Describes how a device's outbox has changed, with one sentence for each key. */
export function outboxChanges(party: string, before: Outbox, after: Outbox): { key: Key; label: string }[] {
  const entered = after.filter(({ key, refusal }) => !before.some((old) => old.key === key && old.refusal === refusal));
  const left = before.filter(({ key }) => !after.some((each) => each.key === key));
  return [
    ...entered.map(({ key, refusal }) => ({
      key: key as Key,
      label: `${party} has ${refusal === undefined ? "a pending" : "a refused"} write of ${key} in its outbox`,
    })),
    ...left.map(({ key }) => ({ key: key as Key, label: `${party} no longer has ${key} in its outbox` })),
  ];
}
