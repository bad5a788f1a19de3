/** Fuzz targets for JSON and other strings: signaling, invite links, the names that rights match, and tables. */

import { ok } from "node:assert";
import type { Prng } from "../../src/base/prng.ts";
import { fingerprintOf } from "../../src/host/browser/simple-peer-connection.ts";
import { parseSignalPayload } from "../../src/host/browser/signal-payload.ts";
import { Rights } from "../../src/core/extensions/access/rights.ts";
import { holds } from "../../src/core/tables/plain/condition.ts";
import { parseMessage } from "../../src/core/tables/group-message.ts";
import { authorize } from "../../src/core/tables/guests/guest-rights.ts";
import { changed } from "../../src/core/tables/plain/item-change.ts";
import { keyOf } from "../../src/core/tables/plain/item.ts";
import { Refused } from "../../src/core/tables/rows/refused.ts";
import type { ItemWrite } from "../../src/core/tables/table-request.ts";
import { parseInvite } from "../../src/client/open/invite.ts";
import { REPAIRED } from "../../src/client/open/testing/invite-variants.ts";
import { parseClientMessage, parseRoomMessage, parseServerMessage } from "../../src/host/wire/signaling.ts";
import { GUEST, MEMBER } from "../../src/host/wire/testing/guest-ends.ts";
import { type Target, unlessRejected } from "./fuzzer.ts";
import { someGrant } from "./link-targets.ts";
import { mutateJson, mutateText, randomBytes } from "./mutations.ts";

const rights = new Rights({
  person: GUEST.slice(0, 20),
  role: "pupil",
  scopes: ["team4"],
  definition: { write: ["teams/{scope}/"], documents: { read: ["notes"] }, tables: { write: ["orders/{scope}"] } },
});

function jsonTarget(parse: (text: string) => unknown, examples: readonly unknown[]): Target {
  return (prng) => unlessRejected(() => parse(mutateJson(prng, prng.pick(examples)))) !== undefined;
}

const signal = { type: "signal", session: "1", payload: "{}" };
const sdp = `v=0\r\na=fingerprint:sha-256 ${Array(32).fill("AB").join(":")}\r\n`;
const RTC_SIGNALS = [
  { type: "want" },
  { type: "knock" },
  { type: "offer", sdp },
  { type: "answer", sdp },
  { type: "candidate", candidate: { candidate: "candidate:1 1 udp 1 tab.test 9", sdpMLineIndex: 0, sdpMid: "0" } },
];

const SETTINGS = { partition: "team", sort: "number" };
const KEY = { team: "team4", number: 1 };
const ITEM = { ...KEY, left: 2.5, hold: { by: "ada" }, seats: [{ row: 1 }], "file.txt": null };

function tableBody(prng: Prng): object {
  const [table, operation] = ["orders", prng.hex(16)];
  const path = (): string => {
    const valid = prng.pick(["left", "hold.by", "seats[0].row", '["file.txt"]', "new", "__proto__.polluted"])!;
    return prng.chance(0.2) ? mutateText(prng, valid) : valid;
  };
  const change = { set: { [path()]: ITEM.seats }, add: { [path()]: 0.1 }, remove: [path()] };
  const condition = [{ attribute: path(), ...prng.pick([{ is: ITEM.hold }, { atLeast: 1 }, { exists: true }]) }];
  const update = { table, kind: "update", item: KEY, change, condition, knowsPaths: prng.chance(0.8) };
  const ask = prng.pick([
    { kind: "write", operation, since: 1, writes: [update] },
    { kind: "write", operation, writes: [{ table, kind: "put", item: ITEM, condition: "absent", version: 1 }, update] },
    { kind: "get", keys: [{ table, key: KEY }], isEventual: false, guards: [["team"]] },
    { kind: "query", table, partition: "team4", from: 1, isReverse: true, limit: 5, after: "a", isEventual: true },
    { kind: "changes", table, since: "1" },
    { kind: "define", table, settings: SETTINGS, operation },
  ]);
  if (prng.chance(0.8)) return { type: "request", request: 1, ttlMs: 1_000, hops: 0, ask };
  const [at, seats] = [
    { index: 1, term: 1 },
    { now: [{ node: MEMBER, votes: 1 }], index: 1 },
  ];
  const entries = [{ term: 1, wall: 1, rows: [["address", "{}", 1, 0]], seats, operation }];
  return prng.pick([
    { type: "append", round: 1, before: at, entries, committed: 1, clock: 1 },
    { type: "news", leads: true, isHolding: true, seats, history: { from: 0, starts: [[1, 1, 1]] } },
    { type: "reply", request: 1, result: { outcome: "failed", failure: { code: "no-table", table } } },
  ])!;
}

/** Attribute paths are parsed only when the leader evaluates a write. */
function evaluate(write: ItemWrite): void {
  try {
    keyOf(SETTINGS, write.item);
    if (write.condition !== undefined) holds(SETTINGS, write, ITEM);
    if (write.kind === "update") JSON.stringify(changed(SETTINGS, write, JSON.stringify(ITEM)));
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
  }
}

export const TEXT_TARGETS: Readonly<Record<string, Target>> = {
  "client-message": jsonTarget(parseClientMessage, [
    { type: "join", protocol: 2, cluster: "shop", node: GUEST, ticket: { key: MEMBER, token: MEMBER } },
    { ...signal, to: MEMBER },
    { type: "leave" },
  ]),

  "server-message": jsonTarget(parseServerMessage, [
    { type: "joined", node: GUEST, members: [MEMBER], seed: MEMBER },
    { type: "present", node: GUEST },
    { type: "absent", node: GUEST },
    { ...signal, from: GUEST },
    { type: "undeliverable", to: GUEST, session: "1" },
    { type: "error", code: "room-full", message: "Full." },
  ]),

  "room-message": jsonTarget(parseRoomMessage, [
    { type: "here", protocol: 2, node: GUEST },
    { ...signal, from: GUEST, to: MEMBER },
  ]),

  "signal-payload"(prng) {
    const payload = parseSignalPayload(mutateJson(prng, { sequence: 1, signal: prng.pick(RTC_SIGNALS) }));
    if (payload !== undefined && "sdp" in payload.signal)
      ok((fingerprintOf(payload.signal.sdp)?.length ?? 32) === 32, "the handshake needs a fingerprint of 32 bytes");
    return payload !== undefined;
  },

  invite(prng) {
    const key = Buffer.from(randomBytes(prng, 32)).toString("base64url");
    const extra = prng.pick([
      "",
      "light&",
      "same-browser&",
      `seal=${key}&`,
      "seeds=wss%3A%2F%2Fserver.test%2Fsignal&",
    ])!;
    const credential = prng.chance(0.5) ? `secret=${key}` : `grant=${someGrant(prng)}`;
    const link = `https://shop.test/#cluster=shop&${extra}${credential}`;
    const text = mutateText(prng, prng.chance(0.5) ? link : prng.pick(Object.values(REPAIRED))!(link));
    return unlessRejected(() => parseInvite(text)) !== undefined;
  },

  "key-name"(prng) {
    const key = mutateText(prng, prng.pick(["teams/team4/a", '$yjs/"notes"/1', "$presence/$yjs/notes"])!);
    ok(rights.can("write", key) === key.startsWith("teams/team4/"), "only the team's keys are writable");
    return rights.can(prng.pick(["read", "list", "listen", "send"] as const)!, key);
  },

  "table-message"(prng) {
    const message = parseMessage(mutateJson(prng, { group: 0, era: "", term: 0, incarnation: 0, ...tableBody(prng) }));
    if (message?.type !== "request") return message !== undefined;
    JSON.stringify(authorize(message.ask, rights));
    if (message.ask.kind === "write") message.ask.writes.forEach(evaluate);
    return true;
  },
};
