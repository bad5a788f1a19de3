/** Every earlier format of a node's state, and every converted field. `e2e/recordings` has whole disks. */

import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { decodeMeta, encodeMeta } from "./node-meta.ts";

/** Written by `encodeMeta` of release 0.6.0. */
const STORED = Buffer.from(
  [
    "BfQszakCAQMCAgEFEREREREREREREREREREREQEFAQhrZWVwZXI6MQEBBgAAAWsAIiIiIiIiIiIiIiIiIiIiIgEEAARzZWVkAQEGAAEiIiIiIiIi",
    "IiIiIiIiIiIiBwAAMzMzMzMzMzMzMzMzMzMzMwEDAQF6AQEGAAERERERERERERERERERERERCAAARERERERERERERERERERERAEDAQF6AQEDAAAA",
    "AFVVVVVVVVVVVVVVVVVVVVUBBAEBegEBAgAAAAABEREREREREREREREREREREQABCQYkbWVyZ2UCIiIiIiIiIiIiIiIiIiIiIgAAAAAAAAAOJHRh",
    "YnJpbmctYmVndW4eEREREREREREREREREREREQAAAAAAAAAOJHRhYnJpbmctZmxvb3IKEREREREREREREREREREREQAAAAAAAAAVJHRhYnJpbmct",
    "Zm9yZ2V0LWFmdGVyAREREREREREREREREREREREAAAAAAAACBTYwMDAwEyR0YWJyaW5nLWdlbmVyYXRpb24UEREREREREREREREREREREQAAAAAA",
    "AAAOJHRhYnJpbmctcHVyZ2UaEREREREREREREREREREREQAAAAAAAAIBNBQkdGFicmluZy1zb2xlLXNlcnZlcgMRERERERERERERERERERERAAAA",
    "AAAAAgM5MDAQJHRhYnJpbmctc3RhcnRlZDIRERERERERERERERERERERAAAAAAAAAgU0MC0zNQVjYXJ0cwERERERERERERERERERERERAAAAAAAA",
    "AgV1bmlvbgEAAAABFAUA",
  ].join(""),
  "base64",
);

const id = (digit: string) => digit.repeat(32) as NodeId;

test("what 0.6.0 encoded in a member's zone, version and departure becomes named fields", () => {
  expect(decodeMeta(STORED).view?.members).toMatchObject([
    { isServer: true, acquaintance: "knows-tables", version: 5, profile: { label: "k" } },
    { isServer: true, acquaintance: "acquainted", departure: { standing: "leaving", by: id("2"), at: 7 } },
    { isServer: false, acquaintance: "newcomer", departure: { standing: "dormant", by: id("1"), at: 8 } },
    { isServer: false, acquaintance: "acquainted" },
    { isServer: false, acquaintance: "newcomer" },
  ]);
});

test("the reserved bucket entries of 0.6.0 become the cluster's state", () => {
  const { buckets, state } = decodeMeta(STORED).view!;
  const setBy = id("1");
  expect(buckets).toMatchObject([{ name: "carts", properties: { policy: "merge:union" } }]);
  expect(state).toEqual({
    merge: { version: 2, setBy: id("2") },
    restart: { version: 50, setBy, restored: 40, rolledBack: 35 },
    soleServer: { version: 3, setBy, isAlone: true, historyFrom: 900 },
    forgetting: { version: 1, setBy, afterMs: 60_000 },
    horizon: { begun: 30, generation: 20, floor: 10 },
    purge: { asked: 25, unpurged: { server: setBy, count: 4 } },
  });
});

test("a converted state is stored without loss, in a format that 0.6.0 refuses", () => {
  const converted = decodeMeta(STORED);
  expect(converted).toMatchObject({ incarnation: 2, unopened: [0], ages: [{ generation: 20, ageMs: 5 }] });
  expect([STORED[0], encodeMeta(converted)[0]]).toEqual([5, 6]);
  expect(decodeMeta(encodeMeta(converted))).toEqual(converted);
});

/** The same member in each format. Release 0.6.0 wrote formats 2 to 4, and format 1 is its format 2 without buckets. */
const EARLIER = [
  "ATpE19QCAQMCAgEBEREREREREREREREREREREQEEAQF6AQEEAAABEREREREREREREREREREREQABAQA=",
  "AkV8LgcCAQMCAgEBEREREREREREREREREREREQEEAQF6AQEEAAABEREREREREREREREREREREQABAQ" +
    "FjAREREREREREREREREREREREBAgAAAAAAAQA=",
  "A+0Ay+8CAQMCAgEBEREREREREREREREREREREQEEAQF6AQEEAAABEREREREREREREREREREREQABAQ" +
    "FjAREREREREREREREREREREREBAgAAAAABAAEAAAE=",
  "BKi4FCUCAQMCAgEBEREREREREREREREREREREQEEAQF6AQEEAAABawABEREREREREREREREREREREQ" +
    "ABAQFjAREREREREREREREREREREREBAgAAAAABAAEAAAA=",
];

test.each([
  [1, [], undefined, undefined],
  [2, [false], undefined, undefined],
  [3, [true], true, undefined],
  [4, [true], undefined, { label: "k" }],
])("a state of format %i is read whole", (format, buffers, buffering, profile) => {
  const stored = Buffer.from(EARLIER[format - 1]!, "base64");
  const meta = decodeMeta(stored);
  const buckets = buffers.map((buffered) => ({ name: "c", properties: { r: 2, buffered, policy: "siblings" } }));
  const view = { members: [{ node: id("1"), zone: "z" }], claims: [{ owner: id("1") }], buckets };
  expect(meta).toMatchObject({ incarnation: 2, unopened: [0], buffering, view });
  expect([stored[0], meta.view?.members[0]?.profile]).toEqual([format, profile]);
});
