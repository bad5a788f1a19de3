/**
 * The handshake of a link: both sides prove that they know the cluster's secret before they exchange anything else. The
 * states are `greeting` (our hello is sent), `proving` (the peer's hello has arrived and our proof is sent) and `done`.
 *
 *     hello   kind | protocol version, twice | role | node id | nonce | largest frame accepted | cluster
 *     proof   kind | HMAC-SHA256(K, sender's role, label, both hellos, both DTLS fingerprints)
 *     refuse  kind | one byte for the reason
 *
 * K is derived from the secret by HKDF-SHA256, with the cluster's name as salt. On a link between a member and a guest,
 * the hellos and refusals are the same, and the proof frames carry a Noise handshake instead (`guest-proof.ts`).
 *
 * Nodes of different protocol versions complete the proof, and only then end the link. The older one thus knows that it
 * is outdated, and a stranger cannot make it believe so. Every future version must therefore keep these frames as they
 * are. The version is written twice because releases up to 0.6.0 read a range there, and then report the mismatch.
 *
 * Limits: the proof shows knowledge of the secret, not identity, so a member can claim another member's id. Anyone on
 * the network path can forge a refusal before the link is up, which has the same effect as dropping the connection.
 */

import { equalBytes } from "@noble/ciphers/utils.js";
import { hkdf } from "@noble/hashes/hkdf.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { assert, unreachable } from "../../base/assert.ts";
import { fromHex, toHex, utf8Decode, utf8Encode } from "../../base/bytes.ts";
import {
  AccessError,
  MalformedMessageError,
  OversizedError,
  ProtocolVersionError,
  TabringError,
  WrongSecretError,
} from "../../base/errors.ts";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import {
  FRAME_BYTES_MAX,
  FRAME_BYTES_MIN,
  FRAME_KIND,
  FrameReader,
  malformedFrame,
  oversized,
  uintBytes,
  writeUint,
} from "./frame.ts";

export const CLUSTER_BYTES_MAX = 256;
export const SECRET_BYTES = 32;
export const NONCE_BYTES = 32;
export const FINGERPRINT_BYTES = 32;
/** The largest frame of a handshake. */
export const HANDSHAKE_BYTES_MAX = 1_024;
/** The largest frame of a handshake with a guest, which has to hold a grant. */
export const GUEST_HANDSHAKE_BYTES_MAX = 2_048;
const ID_BYTES = 16;
const PROOF_BYTES = 32;

export type Role = "initiator" | "responder";

/** The peer is this node itself, or is not the node that was dialled. No data was exchanged. */
export class WrongPeerError extends TabringError {
  constructor(message: string) {
    super("wrong-peer", message);
  }
}

export interface HandshakeOptions {
  readonly self: NodeId;
  /**
   * The expected peer; a handshake from any other id is refused. Undefined if the peer is not known yet, as for a seed
   * that accepts links.
   */
  readonly peer: NodeId | undefined;
  /** 1 to 256 bytes of UTF-8. */
  readonly cluster: string;
  /** 32 bytes, from the invite link. A guest has none. */
  readonly secret?: Uint8Array | undefined;
  /** Creates this side's proof if either end is a guest. Without it, guests are refused. */
  readonly guestProof?: ((transcript: Uint8Array, peer: NodeId) => Proof) | undefined;
  /** The initiator is the side that requested the channel. The two ends must have different roles. */
  readonly role: Role;
  /** 32 random bytes, new for every link. */
  readonly nonce: Uint8Array;
  /**
   * SHA-256 fingerprints (32 bytes each) of both DTLS certificates, as the connection itself reports them.
   * Undefined for a channel without DTLS (WebSocket, relay): then every frame after the handshake is sealed.
   */
  readonly binding: { readonly local: Uint8Array; readonly remote: Uint8Array } | undefined;
  /** The largest frame that this side accepts, 16,384 to 65,536 bytes. The smaller of the two sides' values applies. */
  readonly frameBytesMax: number;
  /** Defaults to this release's version. Only tests pass another. */
  readonly protocol?: number | undefined;
}

/** A key of 32 bytes for each direction, and how many frames the handshake itself has sealed with each. */
interface LinkKeys {
  readonly send: Uint8Array;
  readonly receive: Uint8Array;
  readonly sent?: number;
  readonly received?: number;
}

/** One side of the authentication that follows the hellos. Its messages are the contents of proof frames. */
export interface Proof {
  /** The message to send first; undefined if the peer begins. */
  readonly first: Uint8Array | undefined;
  /** Returns `keys` once the peer is authenticated. Throws a {@link TabringError} to refuse the peer. */
  receive(message: Uint8Array): { readonly reply?: Uint8Array; readonly keys?: LinkKeys; readonly guest?: GuestPass };
}

export type HandshakeStep =
  | /** Their frame is valid: send this proof, if any. */ {
      readonly kind: "proving";
      readonly proof: Uint8Array | undefined;
    }
  | /** Their proof is valid. */ {
      readonly kind: "done";
      readonly peer: NodeId;
      readonly frameBytesMax: number;
      /** Set if the channel has no binding. */
      readonly keys: LinkKeys | undefined;
      /** Set if the peer is a guest. */
      readonly guest: GuestPass | undefined;
      /** A last frame to send. */
      readonly proof: Uint8Array | undefined;
    }
  | /** They refused, or have proved that they speak another protocol. */ {
      readonly kind: "refused";
      readonly error: TabringError;
      /** A last frame to send. */
      readonly proof?: Uint8Array | undefined;
    };

interface Hello {
  readonly protocol: number;
  readonly role: Role;
  readonly id: NodeId;
  readonly nonce: Uint8Array;
  readonly frameBytesMax: number;
  readonly cluster: string;
}

/** The other side's hello, and the proof that has begun with it. */
interface Greeted {
  readonly hello: Hello;
  readonly proof: Proof;
}

/** Why a handshake is refused. The index is the number on the wire. */
const REFUSALS = [
  "protocol-version",
  "wrong-secret",
  "wrong-peer",
  "malformed-message",
  "oversized",
  "access",
] as const;
type Refusal = (typeof REFUSALS)[number];

export class Handshake {
  readonly #options: HandshakeOptions;
  readonly #protocol: number;
  /** Our first frame. */
  readonly hello: Uint8Array;
  #theirs: Greeted | undefined;

  constructor(options: HandshakeOptions) {
    const isGuest = isGuestId(options.self);
    assert(isGuest || options.secret?.length === SECRET_BYTES, "a secret has 32 bytes");
    assert(options.nonce.length === NONCE_BYTES, "a nonce has 32 bytes");
    assert(
      options.frameBytesMax >= FRAME_BYTES_MIN && options.frameBytesMax <= FRAME_BYTES_MAX,
      "frames are 16 KiB to 64 KiB",
    );
    for (const fingerprint of options.binding === undefined ? [] : [options.binding.local, options.binding.remote])
      assert(fingerprint.length === FINGERPRINT_BYTES, "a fingerprint has 32 bytes");
    this.#options = options;
    this.#protocol = options.protocol ?? PROTOCOL_VERSION;
    this.hello = encodeHello(options, this.#protocol);
  }

  /**
   * Handles one frame from the peer. Throws a {@link TabringError} if this side rejects the handshake; the caller
   * should then send {@link refuseFrame}.
   */
  receive(frame: Uint8Array): HandshakeStep {
    const bytesMax = this.#options.guestProof === undefined ? HANDSHAKE_BYTES_MAX : GUEST_HANDSHAKE_BYTES_MAX;
    if (frame.length > bytesMax) throw oversized(`${frame.length} bytes before the handshake was done`);
    const reader = new FrameReader(frame);
    const kind = reader.byte();
    if (kind === FRAME_KIND.refuse) return { kind: "refused", error: this.#refusal(reader) };
    if (kind === FRAME_KIND.hello && this.#theirs === undefined) return this.#onHello(frame, reader);
    if (kind === FRAME_KIND.proof && this.#theirs !== undefined) return this.#onProof(this.#theirs, reader);
    throw malformedFrame(`kind ${kind} is unexpected at this point of the handshake`);
  }

  #onHello(frame: Uint8Array, reader: FrameReader): HandshakeStep {
    const { self, peer, cluster, nonce, role } = this.#options;
    const hello = readHello(reader);
    if (hello.id === self || equalBytes(hello.nonce, nonce))
      throw new WrongPeerError(
        "The peer is this node itself. The link was refused and nothing was exchanged. Nothing needs to be done.",
      );
    if (hello.cluster !== cluster)
      throw new WrongSecretError(
        "The peer belongs to another cluster. The link was refused and nothing was exchanged. Open both " +
          "tabs with the same invite link.",
      );
    if (peer !== undefined && hello.id !== peer)
      throw new WrongPeerError(
        `Node ${hello.id.slice(0, 6)} answered, but ${peer.slice(0, 6)} was dialled. The link was refused and ` +
          "nothing was exchanged. Nothing needs to be done: the link is dialled again when it is needed.",
      );
    if (hello.role === role) throw malformedFrame(`both sides claim to be the ${role}`);
    const proof = this.#proofFor(hello.id, this.#transcript(frame));
    this.#theirs = { hello, proof };
    return { kind: "proving", proof: proofFrame(proof.first) };
  }

  /** The ids alone choose the proof, so no peer can have a guest's id without a pass, or a pass without that id. */
  #proofFor(peer: NodeId, transcript: Uint8Array): Proof {
    const { self, secret, guestProof } = this.#options;
    const guests = [self, peer].filter(isGuestId).length;
    if (guests === 0 && secret !== undefined) return proofOfSecret(secret, this.#options, transcript);
    if (guests === 1 && guestProof !== undefined) return guestProof(transcript, peer);
    throw new WrongPeerError(
      "A guest can connect only to a member, and only with a grant. The link was refused and nothing was " +
        "exchanged. Nothing needs to be done.",
    );
  }

  #onProof({ hello, proof }: Greeted, reader: FrameReader): HandshakeStep {
    const { reply, keys, guest } = proof.receive(reader.view(reader.left));
    if (keys === undefined) return { kind: "proving", proof: proofFrame(reply) };
    if (hello.protocol !== this.#protocol) {
      // A guest's word does not count, or any guest could tell the members that they are outdated.
      const error = new ProtocolVersionError(this.#protocol, hello.protocol, guest === undefined ? "peer" : "stranger");
      return { kind: "refused", error, proof: proofFrame(reply) };
    }
    return {
      kind: "done",
      peer: hello.id,
      frameBytesMax: Math.min(this.#options.frameBytesMax, hello.frameBytesMax),
      keys: this.#options.binding === undefined ? keys : undefined,
      guest,
      proof: proofFrame(reply),
    };
  }

  /**
   * The bytes that both sides must agree on, with the initiator's first. Each piece is length-prefixed, so that the
   * encoding is unambiguous. The nonces in the hellos prevent replaying an old proof, and the role prevents reflecting
   * a proof back. The fingerprints bind the proof to this connection, so a server acting as a man in the middle is
   * refused. A proof that covered less could be forwarded (see libp2p's notes on WebRTC).
   */
  #transcript(theirHello: Uint8Array): Uint8Array {
    const { role, binding } = this.#options;
    const nothing = new Uint8Array();
    const ours = [this.hello, binding?.local ?? nothing] as const;
    const theirs = [theirHello, binding?.remote ?? nothing] as const;
    const [initiator, responder] = role === "initiator" ? [ours, theirs] : [theirs, ours];
    return joined([utf8Encode("tabring proof 1"), initiator[0], responder[0], initiator[1], responder[1]]);
  }

  #refusal(reader: FrameReader): TabringError {
    const refusal = REFUSALS[reader.byte()];
    if (refusal === undefined || (refusal === "access" && this.#options.guestProof === undefined))
      throw malformedFrame("a refusal without a known reason");
    reader.end();
    const text = `The peer refused this link: ${refusal}. No data was exchanged.`;
    switch (refusal) {
      case "protocol-version":
        return new ProtocolVersionError(this.#protocol, this.#theirs?.hello.protocol, "stranger");
      case "wrong-secret":
        return new WrongSecretError(`${text} Open both tabs with the same invite link.`);
      case "wrong-peer":
        return new WrongPeerError(`${text} Nothing needs to be done: the link is dialled again when it is needed.`);
      case "malformed-message":
        return new MalformedMessageError(`${text} Reload both tabs to get the same build.`);
      case "oversized":
        return new OversizedError(`${text} Reload both tabs to get the same build.`);
      case "access":
        return new AccessError(
          "The peer refused this link, because the guest's grant does not match the guest or the cluster's secret. " +
            "No data was exchanged. The guest needs a new invite link.",
          { reason: "invalid-grant" },
        );
      default:
        return unreachable(refusal);
    }
  }
}

function proofOfSecret(secret: Uint8Array, { cluster, role }: HandshakeOptions, transcript: Uint8Array): Proof {
  const theirRole = role === "initiator" ? "responder" : "initiator";
  const macKey = hkdf(sha256, secret, utf8Encode(cluster), utf8Encode("tabring handshake 1"), 32);
  const macOf = (sender: Role): Uint8Array => hmac(sha256, macKey, joined([utf8Encode(sender), transcript]));
  const keyOf = (sender: Role): Uint8Array =>
    hkdf(sha256, secret, sha256(transcript), utf8Encode(`tabring frames 1 ${sender}`), 32);
  return {
    first: macOf(role),
    receive(message) {
      if (message.length !== PROOF_BYTES) throw malformedFrame(`a proof of ${message.length} bytes`);
      if (!equalBytes(message, macOf(theirRole)))
        throw new WrongSecretError(
          "The peer could not prove that it knows this cluster's secret on this link. The link was " +
            "refused and no data was exchanged. Open both tabs with the same invite link. If you did, someone " +
            "is tampering with the connection.",
        );
      return { keys: { send: keyOf(role), receive: keyOf(theirRole) } };
    },
  };
}

function proofFrame(message: Uint8Array | undefined): Uint8Array | undefined {
  return message && Uint8Array.of(FRAME_KIND.proof, ...message);
}

/** The frame that refuses the peer's handshake. It contains only the error's code. */
export function refuseFrame(error: TabringError): Uint8Array {
  const place = REFUSALS.indexOf(error.code as Refusal);
  assert(place >= 0, `${error.code} is not a reason to refuse a handshake`);
  return new Uint8Array([FRAME_KIND.refuse, place]);
}

function encodeHello(options: HandshakeOptions, protocol: number): Uint8Array {
  const id = fromHex(options.self);
  assert(id?.length === ID_BYTES, "a node id has 32 hexadecimal digits");
  const cluster = utf8Encode(options.cluster);
  assert(cluster.length > 0 && cluster.length <= CLUSTER_BYTES_MAX, "a cluster's name has 1 to 256 bytes");
  const frame = new Uint8Array(
    2 +
      2 * uintBytes(protocol) +
      ID_BYTES +
      NONCE_BYTES +
      uintBytes(options.frameBytesMax) +
      uintBytes(cluster.length) +
      cluster.length,
  );
  frame[0] = FRAME_KIND.hello;
  let at = writeUint(frame, writeUint(frame, 1, protocol), protocol);
  frame[at++] = options.role === "initiator" ? 0 : 1;
  frame.set(id, at);
  frame.set(options.nonce, at + ID_BYTES);
  at = writeUint(frame, at + ID_BYTES + NONCE_BYTES, options.frameBytesMax);
  frame.set(cluster, writeUint(frame, at, cluster.length));
  return frame;
}

function readHello(reader: FrameReader): Hello {
  const protocol = Math.max(reader.uint(), reader.uint());
  const role = reader.byte();
  if (role > 1) throw malformedFrame("a hello without a role");
  const id = toHex(reader.view(ID_BYTES)) as NodeId;
  const nonce = reader.view(NONCE_BYTES).slice();
  const frameBytesMax = reader.uint();
  if (frameBytesMax < FRAME_BYTES_MIN) throw malformedFrame("a hello whose frames are too small");
  const clusterBytes = reader.uint();
  const cluster = clusterBytes <= CLUSTER_BYTES_MAX ? utf8Decode(reader.view(clusterBytes)) : undefined;
  if (cluster === undefined || cluster === "") throw malformedFrame("a hello without a cluster");
  reader.end();
  return { protocol, role: role === 0 ? "initiator" : "responder", id, nonce, frameBytesMax, cluster };
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(pieces.reduce((sum, piece) => sum + uintBytes(piece.length) + piece.length, 0));
  let at = 0;
  for (const piece of pieces) {
    at = writeUint(bytes, at, piece.length);
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}
