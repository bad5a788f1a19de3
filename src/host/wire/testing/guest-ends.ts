/** A cluster's secret, guests with grants, and both ends of a guest link, for tests and the fuzzer. */

import { guestId } from "../../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { FRAME_BYTES_MAX } from "../frame.ts";
import { issueGrant, personOfKey } from "../grant.ts";
import { proofOfGuest, proofOfMember } from "../guest-proof.ts";
import { Link, type LinkEvent, type LinkOptions } from "../link.ts";

export const filled = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
export const issuer = { cluster: "shop", secret: filled(1) };
export const terms = { id: "0123456789abffffffff", role: "pupil", scopes: ["team4"] };
export const sharedGrant = issueGrant(issuer, terms);
export const MEMBER = "5".repeat(32) as NodeId;
export const guestKey = filled(2);
export const GUEST = guestId(personOfKey(guestKey), "0001");

/** The transport options of a guest with a personal grant. Its id starts with `digits`, which decides who dials. */
export function guestOptions(digits: string, by = issuer) {
  const person = digits.padEnd(20, "0");
  const grant = issueGrant(by, { ...terms, person });
  return { self: guestId(person, "0000"), secret: undefined, guest: { key: guestKey, grant: () => grant } };
}

const common = { cluster: issuer.cluster, peer: undefined, binding: undefined, frameBytesMax: FRAME_BYTES_MAX, now: 0 };

export function guestEnd(options: Partial<LinkOptions> = {}, grant = sharedGrant, key = guestKey): Link {
  return new Link({
    ...common,
    self: GUEST,
    role: "initiator",
    nonce: filled(3),
    guestProof: (prologue) => proofOfGuest(key, grant, { prologue, ephemeralKey: filled(4) }),
    ...options,
  });
}

export function memberEnd(options: Partial<LinkOptions> = {}, by = issuer): Link {
  return new Link({
    ...common,
    ...by,
    self: MEMBER,
    role: "responder",
    nonce: filled(5),
    guestProof: (prologue, peer) => proofOfMember(by, peer, { prologue, ephemeralKey: filled(6) }),
    ...options,
  });
}

/** Passes frames between two ends until both are quiet. `alter` may replace each frame on its way. */
export function exchange(a: Link, b: Link, alter = (frame: Uint8Array, _index: number) => frame) {
  const frames: Uint8Array[] = [];
  const events: [LinkEvent[], LinkEvent[]] = [[], []];
  const pass = (sent: readonly Uint8Array[], to: Link): LinkEvent[] =>
    sent.flatMap((frame) => to.receive(alter(frame, frames.push(frame) - 1), 0));
  for (;;) {
    const [fromA, fromB] = [a.poll(0, 0), b.poll(0, 0)];
    if (fromA.length + fromB.length === 0) return { frames, events };
    events[1].push(...pass(fromA, b));
    events[0].push(...pass(fromB, a));
  }
}
