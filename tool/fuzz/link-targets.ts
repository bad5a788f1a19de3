/** Fuzz targets for grants, handshakes, frames and everything that a link carries. */

import { deepStrictEqual, ok } from "node:assert";
import { concatBytes } from "@noble/hashes/utils.js";
import * as fc from "fast-check";
import { bytesEqual } from "../../src/base/bytes.ts";
import type { Prng } from "../../src/base/prng.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { decodeMessage, encodeMessage } from "../../src/host/wire/codec.ts";
import { GUEST_MESSAGE_BYTES_MAX } from "../../src/host/wire/frame.ts";
import { issueGrant, passOf, readGrant } from "../../src/host/wire/grant.ts";
import {
  decodeLinkPayload,
  decodeRelayPayload,
  encodeRelayPayload,
  encodeRoute,
} from "../../src/host/wire/link-payload.ts";
import { readLinkTraffic } from "../../src/host/wire/link-traffic.ts";
import { decodeRelay, encodeRelay } from "../../src/host/wire/signaling.ts";
import {
  GUEST,
  MEMBER,
  exchange,
  filled,
  guestEnd,
  issuer,
  memberEnd,
} from "../../src/host/wire/testing/guest-ends.ts";
import { message } from "../../src/host/wire/testing/message-arbitraries.ts";
import { type Target, unlessRejected } from "./fuzzer.ts";
import { mutateBytes, mutateFields, mutateJson, mutateText, randomBytes } from "./mutations.ts";

const DTLS = { local: filled(7), remote: filled(7) };
/** Drawn ahead of time, because sampling is asynchronous and a target is not. */
const MESSAGES = await fc.sample(message, { seed: 1, numRuns: 2_000 });

export function someGrant(prng: Prng): string {
  const scopes = Array.from({ length: prng.pick([0, 1, 2, 16])! }, () => prng.hex(prng.between(1, 32)));
  return issueGrant(issuer, { id: prng.hex(10), role: "pupil", scopes, person: prng.pick([undefined, prng.hex(10)]) });
}

/** Mutates the fields of a grant, and gives the result a correct header. */
function mutateGrant(prng: Prng, grant: string): string {
  const bytes = mutateFields(prng, Buffer.from(grant.slice(4), "base64url"), () => readGrant(grant));
  const body = Buffer.from(bytes).toString("base64url");
  return `1${(4 + body.length).toString(16).padStart(3, "0")}${body}`;
}

/** A guest or a member, and the member that it dials. Guests are rarer, because their handshake is slow. */
function ends(prng: Prng, binding: typeof DTLS | undefined) {
  const asMember = prng.chance(0.7) && { ...issuer, self: "6".repeat(32) as NodeId };
  return [guestEnd({ binding, ...asMember }), memberEnd({ binding })] as const;
}

export const LINK_TARGETS: Readonly<Record<string, Target>> = {
  grant(prng) {
    const valid = someGrant(prng);
    const grant = prng.chance(0.8) ? mutateGrant(prng, valid) : mutateText(prng, valid);
    ok((passOf(issuer, grant, prng.hex(10)) !== undefined) === (grant === valid), "only a genuine grant passes");
    return readGrant(grant) !== undefined;
  },

  handshake(prng) {
    const [links, chosen] = [ends(prng, prng.pick([DTLS, undefined])), prng.below(6)];
    let isChanged = false;
    exchange(...links, (frame, index) => {
      const sent = index === chosen ? mutateBytes(prng, frame) : frame;
      isChanged ||= !bytesEqual(sent, frame);
      return sent;
    });
    ok(links.every(({ state }) => state === "up") !== isChanged, "only an unchanged handshake succeeds");
    return !isChanged;
  },

  frames(prng) {
    // Frames over DTLS are not sealed, so their mutations reach the parser.
    const links = ends(prng, prng.chance(0.9) ? DTLS : undefined);
    exchange(...links);
    for (let round = 0; round < 4; round++) {
      for (let left = prng.below(5); left > 0; left--) {
        const bytes = new Uint8Array(prng.pick([0, 1, 9, 300, 20_000, 70_000])!).fill(prng.below(256));
        prng.pick(links)!.send(bytes, prng.pick(["foreground", "background"] as const)!, prng.pick(["a", undefined]));
      }
      if (prng.chance(0.2)) prng.pick(links)!.wake(30_000 * (round + 1));
      if (prng.chance(0.05)) for (const last of links[0].close("done")) links[1].receive(mutateBytes(prng, last), 0);
      exchange(...links, (frame) => (prng.chance(0.2) ? mutateBytes(prng, frame) : frame));
      ok(links[1].heldBytes <= 2 * GUEST_MESSAGE_BYTES_MAX, "a link holds no more than it was sent");
    }
    return links[1].state === "up";
  },

  relay(prng) {
    const kind = prng.pick(["open", "frame", "closed", "ask", "early-hello", "cut", "cut-over"] as const)!;
    const payload = encodeRelayPayload({ kind, session: prng.uint32(), frame: randomBytes(prng, prng.below(20)) });
    const envelope = prng.chance(0.5)
      ? mutateFields(prng, encodeRelay(MEMBER, payload), decodeRelay)
      : concatBytes(encodeRelay(MEMBER, new Uint8Array()), mutateFields(prng, payload, decodeRelayPayload));
    return unlessRejected(() => decodeRelayPayload(decodeRelay(envelope).bytes)) !== undefined;
  },

  route(prng) {
    const route = { from: GUEST, to: MEMBER, session: prng.uint32(), sequence: 1, hops: prng.below(3), payload: "é{}" };
    const bytes = mutateFields(prng, encodeRoute(route), decodeLinkPayload);
    const traffic = unlessRejected(() => readLinkTraffic(GUEST, bytes));
    if (traffic?.kind !== "route") return false;
    ok(traffic.route.from === GUEST, "a guest speaks only for itself");
    deepStrictEqual(decodeLinkPayload(encodeRoute(traffic.route)), traffic);
    return true;
  },

  "server-news"(prng) {
    const iceServers = [{ urls: "stun:ice.test" }, { urls: ["turn:ice.test:3478"], username: "a", credential: "b" }];
    const servers = [{ node: MEMBER, address: "wss://server.test/signal" }];
    const bytes = Buffer.from(`\x02${mutateJson(prng, { iceServers, servers })}`);
    ok(unlessRejected(() => readLinkTraffic(GUEST, bytes)) === undefined, "news from a guest is dropped");
    return unlessRejected(() => readLinkTraffic(MEMBER, bytes)) !== undefined;
  },

  message(prng) {
    const valid = MESSAGES[prng.below(MESSAGES.length)];
    const bytes = mutateFields(prng, encodeMessage(valid!, 1), decodeMessage);
    const decoded = unlessRejected(() => decodeMessage(bytes));
    // Members forward what they have decoded, so encoding it again must not fail an assertion.
    if (decoded !== undefined) decodeMessage(encodeMessage(decoded.message, decoded.epoch));
    return decoded !== undefined;
  },
};
