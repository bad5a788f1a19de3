/**
 * How a server proves that its secret has replaced the one under which a browser keeps its data. Anybody can write a
 * link with a cluster's id and another secret, so a browser hands its data to a new secret only after this proof.
 *
 * A browser knows a secret by its fingerprint, or as a guest by the pin in its grant (`grant.ts`). Each proof is an
 * HMAC of the current fingerprint or pin, so it is useless for any other secret and can be sent to anybody:
 *
 *     fingerprint   the key is the former fingerprint, which is never sent
 *     pin           every guest knows a pin, so the key is the X25519 secret of the former members' key and a challenge
 *
 * A server proves each former secret directly, so a device may have missed any number of changes. An excluded member
 * cannot make a proof for a device that has moved on, because it lacks that device's secret.
 */

import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { fromBase64Url } from "../../base/base64.ts";
import { fromHex, toHex, utf8Encode } from "../../base/bytes.ts";
import { fitting, list, object, oneOf, or, text } from "../../core/dynamo/protocol/shapes.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { type GrantIssuer, memberKeys, pinOf } from "./grant.ts";
import type { ClientMessage } from "./signaling.ts";
import { x25519 } from "./x25519.ts";

export type SuccessionRequest = Extract<ClientMessage, { type: "succession" }>;

const digits = (count: number) => text(count, count, /^[0-9a-f]*$/);
const replyShape = object({
  type: oneOf("succession"),
  /** Null unless the server has a node of the cluster. */
  pin: or(null, digits(32)),
  /** One for each former fingerprint, and one for the current fingerprint. */
  proofs: list(2_048, digits(32)),
  pinProofs: list(64, object({ publicKey: digits(64), proof: digits(32) })),
});
export type SuccessionReply = ReturnType<typeof replyShape>;

export const NO_SUCCESSION: SuccessionReply = { type: "succession", pin: null, proofs: [], pinProofs: [] };

/** What a server keeps of its former secrets. Neither gives access to a cluster or makes a grant. */
export interface FormerSecrets {
  readonly retired: readonly string[];
  /** The members' private keys in base64url, by their pins. */
  readonly memberKeys?: Readonly<Record<string, string>> | undefined;
}

/** Returns the function with which a server answers. */
export function successionProver(issuer: GrantIssuer, former: FormerSecrets) {
  const [current, pin] = [fingerprintOf(issuer.secret), pinOf(memberKeys(issuer).publicKey)];
  const proofs = [...former.retired, current].map((each) => proofOf(utf8Encode(each), current));
  const keys = new Map(Object.entries(former.memberKeys ?? {}));
  return ({ challenge, pins }: SuccessionRequest): SuccessionReply => {
    const pinProofs = [...new Set(pins)].flatMap((asked) => {
      const key = keys.has(asked) ? fromBase64Url(keys.get(asked)!) : undefined;
      const shared = key && sharedSecret(key, challenge);
      return key && shared ? { publicKey: toHex(x25519.getPublicKey(key)), proof: proofOf(shared, pin) } : [];
    });
    return { type: "succession", pin, proofs, pinProofs };
  };
}

/** A browser's question whether `next` has replaced one of `known`. All are fingerprints, or all are pins. */
export function successionCheck(
  cluster: string,
  { isPin, next, known }: { readonly isPin: boolean; readonly next: string; readonly known: readonly string[] },
  privateKey: Uint8Array,
) {
  const challenge = toHex(x25519.getPublicKey(privateKey));
  const request: SuccessionRequest = { type: "succession", cluster, challenge, pins: isPin ? [...known] : [] };
  const proves = ({ proofs, pinProofs }: SuccessionReply, former: string): boolean =>
    isPin
      ? pinProofs.some(({ publicKey, proof }) => {
          const shared = pinOf(fromHex(publicKey)!) === former && sharedSecret(privateKey, publicKey);
          return shared && proofOf(shared, next) === proof;
        })
      : proofs.includes(proofOf(utf8Encode(former), next));
  return {
    request,
    replaced: (reply: SuccessionReply): string | undefined => known.find((former) => proves(reply, former)),
    /** Whether the server says that `next` is its own. Only a server that the page trusts is believed. */
    isCurrent: (reply: SuccessionReply): boolean => (isPin ? reply.pin === next : proves(reply, next)),
  };
}

/** Any other reply, such as an error, proves nothing. */
export function parseSuccessionReply(data: unknown): SuccessionReply {
  try {
    return fitting(replyShape, JSON.parse(data as string)) ?? NO_SUCCESSION;
  } catch {
    return NO_SUCCESSION;
  }
}

function proofOf(key: Uint8Array, current: string): string {
  return toHex(hmac(sha256, key, utf8Encode(`tabring succession 1 ${current}`)).subarray(0, 16));
}

/** Undefined for a public key of low order. */
function sharedSecret(privateKey: Uint8Array, publicKey: string): Uint8Array | undefined {
  try {
    return x25519.getSharedSecret(privateKey, fromHex(publicKey)!);
  } catch {
    return undefined;
  }
}
