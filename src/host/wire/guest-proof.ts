/**
 * How a guest and a member authenticate each other, after the hellos of `handshake.ts`. A key in the grant would not be
 * enough, because every guest with the same link could then pose as a member. The guest is always the Noise initiator,
 * whichever side dialled. The prologue is the handshake's transcript: both hellos and both DTLS fingerprints.
 *
 *     guest    Noise message 1
 *     member   Noise message 2, with the members' static key. The guest compares that key with its grant's pin
 *     guest    Noise message 3, with its own static key, and the grant as payload
 *     member   an empty Noise transport message, if the grant is genuine and the guest's id names its person
 *
 * Limits: a grant that names a person is a bearer token. Expiry, revocation and the role are left to the gate.
 */

import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { AccessError } from "../../base/errors.ts";
import { personIn } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { malformedFrame } from "./frame.ts";
import { type GrantIssuer, memberKeys, passOf, personOfPublicKey, pinOf, readGrant } from "./grant.ts";
import type { Proof } from "./handshake.ts";
import { NoiseHandshake, type NoiseOptions } from "./noise.ts";
import { FrameOpener, FrameSealer } from "./seal.ts";
import { x25519 } from "./x25519.ts";

type Exchange = Pick<NoiseOptions, "prologue" | "ephemeralKey">;

export function proofOfGuest(privateKey: Uint8Array, grant: string, exchange: Exchange): Proof {
  const pin = readGrant(grant)?.pin;
  if (pin === undefined) throw invalidGrant("The grant is incomplete or was changed.");
  const staticKeys = { privateKey, publicKey: x25519.getPublicKey(privateKey) };
  const noise = new NoiseHandshake({ ...exchange, isInitiator: true, staticKeys });
  return {
    first: noise.writeMessage(),
    receive(message) {
      if (noise.isComplete) {
        const keys = noise.split();
        requireEmpty(new FrameOpener(keys.receive).open(message));
        return { keys: { ...keys, received: 1 } };
      }
      requireEmpty(noise.readMessage(message));
      // Check before sending the grant, because an impostor could use a personal grant as its own.
      if (pinOf(noise.remoteStatic) !== pin)
        throw invalidGrant("The peer is not a member of the cluster that issued the grant, or the secret has changed.");
      return { reply: noise.writeMessage(utf8Encode(grant)) };
    },
  };
}

export function proofOfMember(issuer: GrantIssuer, peer: NodeId, exchange: Exchange): Proof {
  const noise = new NoiseHandshake({ ...exchange, isInitiator: false, staticKeys: memberKeys(issuer) });
  return {
    first: undefined,
    receive(message) {
      const payload = noise.readMessage(message);
      if (!noise.isComplete) {
        requireEmpty(payload);
        return { reply: noise.writeMessage() };
      }
      const guest = passOf(issuer, utf8Decode(payload) ?? "", personOfPublicKey(noise.remoteStatic));
      if (guest === undefined) throw invalidGrant("A guest presented a grant that this cluster did not issue.");
      if (guest.person !== personIn(peer)) throw invalidGrant("A guest used the id of another person.");
      const keys = noise.split();
      return { reply: new FrameSealer(keys.send).seal(new Uint8Array()), keys: { ...keys, sent: 1 }, guest };
    },
  };
}

function requireEmpty(payload: Uint8Array | undefined): void {
  if (payload?.length !== 0) throw malformedFrame("a handshake message has an invalid payload");
}

function invalidGrant(what: string): AccessError {
  return new AccessError(
    `${what} The link was refused and no data was exchanged. If no member accepts the grant, the guest needs a new ` +
      "invite link.",
    { reason: "invalid-grant" },
  );
}
