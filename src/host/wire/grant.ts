/**
 * A grant lets a guest connect without the cluster's secret. It names a role and is authenticated with a key derived
 * from the secret. Every verifier is a member and has the secret, so a grant needs no signature and is stored nowhere.
 *
 *     text    "1" (the format) | the length of the text, as 3 hexadecimal digits | the bytes in base64url
 *     bytes   pin, 16 | id with expiry, 10 | role | scopes | optional person, 10 | HMAC-SHA256 of all before, 16
 *
 * A user's grant is dated, so that its sessions can be ended. Its last 16 bytes are the second of its issue, 4, and an
 * HMAC-SHA256-96 under another key, 12; its id starts with the millisecond.
 * Grants are a stored format, because people save links: a user's grant without a date stays valid.
 *
 * The length shows where a grant ends in a pasted link. The pin is a hash of the X25519 public key that all members
 * share, by which a guest recognizes them. A grant is not encrypted: its holder can read every field.
 */

import { equalBytes } from "@noble/ciphers/utils.js";
import { hkdf } from "@noble/hashes/hkdf.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes } from "@noble/hashes/utils.js";
import { assert } from "../../base/assert.ts";
import { fromBase64Url, toBase64Url } from "../../base/base64.ts";
import { toHex, utf8Encode, utf8Length } from "../../base/bytes.ts";
import { MalformedMessageError } from "../../base/errors.ts";
import type { GrantId, GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { Person } from "../../core/dynamo/protocol/person.ts";
import { ROLE_NAME } from "../../core/extensions/access/role.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { hex, list, optional, struct, text } from "./fields.ts";
import { finishEncoding, startDecoding, startEncoding } from "./primitives.ts";
import { x25519 } from "./x25519.ts";

/** No grant has more characters than this. */
export const GRANT_LENGTH_MAX = 1_536;
const SCOPES_MAX = 16;
const SCOPE_BYTES_MAX = 64;
const FORMAT = 1;
const HEADER_LENGTH = 4;
const PIN_BYTES = 16;
const MAC_BYTES = 16;
const DATE_BYTES = 4;
const MILLISECOND_DIGITS = 3;
const PERSON_BYTES = 10;

export interface GrantIssuer {
  readonly cluster: string;
  readonly secret: Uint8Array;
}

export interface GrantTerms {
  readonly id: GrantId;
  readonly role: string;
  readonly scopes: readonly string[];
  /** If set, whoever holds the grant is this person. Otherwise the person is derived from the guest's own key. */
  readonly person?: Person | undefined;
}

export interface GrantContents extends GrantTerms {
  /** 32 hexadecimal digits. */
  readonly pin: string;
}

interface MemberKeys {
  readonly cluster: string;
  readonly privateKey: Uint8Array;
  readonly publicKey: Uint8Array;
  readonly macKey: Uint8Array;
  readonly datedMacKey: Uint8Array;
}

const grantFields = struct<GrantContents>({
  pin: hex("the pin", PIN_BYTES),
  id: hex("the grant's id", 10),
  role: text("the role", 1, 32),
  scopes: list("scopes", SCOPES_MAX, 2, text("a scope", 1, SCOPE_BYTES_MAX)),
  person: optional("whether a person is named", hex("the person", PERSON_BYTES)),
});

/** Cached by secret, because deriving the public key costs a scalar multiplication. */
const derivedKeys = new WeakMap<Uint8Array, MemberKeys>();

/** The keys that all members share: the static key pair of the guest handshake, and the key of grants. */
export function memberKeys({ cluster, secret }: GrantIssuer): MemberKeys {
  const known = derivedKeys.get(secret);
  if (known?.cluster === cluster) return known;
  const derive = (label: string): Uint8Array => hkdf(sha256, secret, utf8Encode(cluster), utf8Encode(label), 32);
  const privateKey = derive("tabring door 1");
  const macKeys = { macKey: derive("tabring grant 1"), datedMacKey: derive("tabring dated grant 1") };
  const keys = { cluster, privateKey, publicKey: x25519.getPublicKey(privateKey), ...macKeys };
  derivedKeys.set(secret, keys);
  return keys;
}

export function pinOf(publicKey: Uint8Array): string {
  return toHex(sha256(publicKey).subarray(0, PIN_BYTES));
}

/** Describes what is wrong with a list of scopes, as a clause; undefined if they are valid. */
export function scopesFault(scopes: unknown, max = SCOPES_MAX, name = "scope"): string | undefined {
  if (!Array.isArray(scopes) || scopes.length > max) {
    const advice = Array.isArray(scopes) && max === SCOPES_MAX ? "; give a user more with `addScopes`" : "";
    return `\`${name}\` must be an array of at most ${max} strings${advice}`;
  }
  const invalid = scopes.findIndex(
    (scope) => typeof scope !== "string" || !/^[^/\p{Cs}]+$/u.test(scope) || utf8Length(scope) > SCOPE_BYTES_MAX,
  );
  return invalid < 0
    ? undefined
    : `\`${name}[${invalid}]\` must be a string of 1 to ${SCOPE_BYTES_MAX} bytes of UTF-8 without "/"`;
}

/** The id for a grant with this date. */
export function datedId(id: GrantId, issuedAt: Millis): GrantId {
  return (Math.floor(issuedAt) % 1_000).toString(16).padStart(MILLISECOND_DIGITS, "0") + id.slice(MILLISECOND_DIGITS);
}

/** The caller must have validated the role's name and the scopes. With `issuedAt`, the id must be from `datedId`. */
export function issueGrant(issuer: GrantIssuer, terms: GrantTerms, issuedAt?: Millis): string {
  assert(isValid(terms), "a grant needs a valid role name and valid scopes");
  const { publicKey, macKey, datedMacKey } = memberKeys(issuer);
  const encoder = startEncoding();
  grantFields.write(encoder, { ...terms, pin: pinOf(publicKey) }, undefined);
  const body = finishEncoding(encoder);
  if (issuedAt === undefined) return textOf(concatBytes(body, hmac(sha256, macKey, body).subarray(0, MAC_BYTES)));
  const dated = concatBytes(body, new Uint8Array(DATE_BYTES));
  new DataView(dated.buffer).setUint32(body.length, Math.floor(issuedAt / 1_000));
  return textOf(concatBytes(dated, hmac(sha256, datedMacKey, dated).subarray(0, MAC_BYTES - DATE_BYTES)));
}

/** Parses a grant without verifying it. Returns undefined if the string is not a whole grant. */
export function readGrant(grant: string): GrantContents | undefined {
  if (grant.length > GRANT_LENGTH_MAX || grant.length % 4 === 1 || !/^[\w-]+$/.test(grant)) return undefined;
  const bytes = fromBase64Url(grant.slice(HEADER_LENGTH));
  // This checks the header, and rejects other spellings of the same bytes.
  if (textOf(bytes) !== grant) return undefined;
  try {
    const decoder = startDecoding(bytes);
    const contents = grantFields.read(decoder, undefined);
    return decoder.at + MAC_BYTES === bytes.length && isValid(contents) ? contents : undefined;
  } catch (error) {
    if (error instanceof MalformedMessageError) return undefined;
    throw error;
  }
}

/** Verifies a guest's grant. Returns undefined if this cluster did not issue it. The gate checks its expiry. */
export function passOf(issuer: GrantIssuer, grant: string, personOfTheKey: Person): GuestPass | undefined {
  const terms = readGrant(grant);
  if (terms === undefined) return undefined;
  // A grant has one encoding, so issuing it again checks both pin and MAC. The comparison takes constant time.
  const isIssued = (at?: Millis) => equalBytes(utf8Encode(issueGrant(issuer, terms, at)), utf8Encode(grant));
  const { id, role, scopes, person = personOfTheKey } = terms;
  const pass = { person, role, scopes, grant: id, personalGrant: undefined };
  const issuedAt = dateIn(grant, id);
  if (terms.person !== undefined && isIssued(issuedAt)) return { ...pass, issuedAt };
  if (!isIssued()) return undefined;
  if (terms.person === undefined) return { ...pass, personalGrant: issueGrant(issuer, { ...terms, person }) };
  // The personal grant of a shared link names the person of the guest's own key, which is no user.
  return person === personOfTheKey ? pass : { ...pass, issuedAt: 0 };
}

/** Meaningless unless the grant is dated. */
function dateIn(grant: string, id: GrantId): Millis {
  const seconds = new DataView(fromBase64Url(grant.slice(HEADER_LENGTH)).slice(-MAC_BYTES).buffer).getUint32(0);
  return seconds * 1_000 + (Number.parseInt(id.slice(0, MILLISECOND_DIGITS), 16) % 1_000);
}

/** The person of an application's user. It does not depend on the secret, so it survives a new secret. */
export function personOfUser(cluster: string, user: string): Person {
  return personOf("tabring user 1", utf8Encode(JSON.stringify([cluster, user])));
}

/** The person of a guest that entered with a shared grant. `privateKey` is 32 random bytes. */
export function personOfKey(privateKey: Uint8Array): Person {
  return personOfPublicKey(x25519.getPublicKey(privateKey));
}

export function personOfPublicKey(publicKey: Uint8Array): Person {
  return personOf("tabring key 1", publicKey);
}

function personOf(label: string, bytes: Uint8Array): Person {
  return toHex(sha256(concatBytes(utf8Encode(label), bytes)).subarray(0, PERSON_BYTES));
}

function isValid({ role, scopes }: GrantTerms): boolean {
  return ROLE_NAME.test(role) && scopesFault(scopes) === undefined;
}

function textOf(bytes: Uint8Array): string {
  const body = toBase64Url(bytes);
  return `${FORMAT}${(HEADER_LENGTH + body.length).toString(16).padStart(3, "0")}${body}`;
}
