/**
 * Checks AWS Signature Version 4 in the Authorization header of a DynamoDB request. Any region is accepted. The errors
 * have DynamoDB's types, and messages that begin as DynamoDB's do, because SDKs recognize clock skew by them.
 */

import { createHmac, hash, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { posix } from "node:path";
import { DynamoDbError } from "../../core/dynamodb/errors.ts";
import type { Guard } from "./endpoint.ts";

const SKEW_MS_MAX = 15 * 60_000;
const ALGORITHM = "AWS4-HMAC-SHA256";
const CREDENTIAL = /^([^/]+)\/(\d{8}\/[^/]+\/dynamodb\/aws4_request)$/;
const PARAMETERS = {
  Credential: /[ ,]Credential=([^ ,]+)/,
  Signature: /[ ,]Signature=([^ ,]+)/,
  SignedHeaders: /[ ,]SignedHeaders=([^ ,]+)/,
};
const STAMP = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;
const ADVICE = "Use the values that the server printed at its start.";

interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** The parts of a request's signature that can be checked before its body is read. */
interface Claim {
  readonly stamp: string;
  readonly scope: string;
  readonly signedHeaders: readonly string[];
  readonly signature: Buffer;
}

/** The URL as the client may have signed it. A proxy may have changed the host and the path. */
interface SignedUrl {
  readonly host: string;
  readonly path: string;
  readonly query: string;
}

/** The secret key is derived one-way, so it gives access to the tables, but not membership of the cluster. */
export function credentialsOf(cluster: string, secret: Uint8Array): Credentials {
  return { accessKeyId: cluster, secretAccessKey: hmac(secret, "tabring dynamodb 1").toString("hex").slice(0, 40) };
}

/** `address` is the server's public URL, if it has one. */
export function requiringSignature({ accessKeyId, secretAccessKey }: Credentials, address?: string | URL): Guard {
  const known = address === undefined ? undefined : new URL(address);
  return {
    admit(request) {
      const claim = claimOf(request, accessKeyId, Date.now());
      return (body) => verify(claim, secretAccessKey, request, urlsOf(request, known), body);
    },
  };
}

/** A proxy may have removed the path prefix, and the port or the whole name from the host. */
function urlsOf({ headers, url = "/" }: IncomingMessage, address: URL | undefined): SignedUrl[] {
  const [, path = "", query = ""] = /^([^?]*)\??(.*)$/s.exec(url)!;
  const host = String(headers.host ?? headers[":authority"]);
  const hosts = new Set([host, address?.host ?? host]);
  const whole = (address?.pathname.slice(0, -1) ?? "") + path;
  // The specification removes empty and relative segments before signing, but not every client does.
  const paths = new Set([path, whole, posix.normalize(path), posix.normalize(whole)]);
  return [...hosts].flatMap((each) => [...paths].map((signed) => ({ host: each, path: signed, query })));
}

/** @throws DynamoDbError */
function claimOf({ headers, url = "" }: IncomingMessage, accessKeyId: string, wall: number): Claim {
  const { authorization } = headers;
  if (authorization === undefined && /[?&]X-Amz-(Algorithm|Signature)=/.test(url))
    throw incomplete("Tabring does not support a signature in the query string. Sign with the Authorization header.");
  if (authorization === undefined)
    throw new DynamoDbError("MissingAuthenticationTokenException", "Request is missing Authentication Token");
  const parameter = (name: keyof typeof PARAMETERS): string => {
    const value = PARAMETERS[name].exec(authorization)?.[1];
    if (value === undefined) throw incomplete(`Authorization header requires '${name}' parameter.`);
    return value;
  };
  if (!authorization.startsWith(`${ALGORITHM} `)) throw incomplete(`Authorization header must use ${ALGORITHM}.`);
  const [credential, signature, signed] = [parameter("Credential"), parameter("Signature"), parameter("SignedHeaders")];
  const signedAt = timeOf(headers);
  const stamp = stampOf(signedAt);
  const limit = (sign: "-" | "+") =>
    `${stampOf(sign === "-" ? wall - SKEW_MS_MAX : wall + SKEW_MS_MAX)} (${stampOf(wall)} ${sign} 15 min.)`;
  if (signedAt < wall - SKEW_MS_MAX) throw invalid(`Signature expired: ${stamp} is now earlier than ${limit("-")}`);
  if (signedAt > wall + SKEW_MS_MAX)
    throw invalid(`Signature not yet current: ${stamp} is still later than ${limit("+")}`);
  const [, keyId, scope] = CREDENTIAL.exec(credential) ?? [];
  if (scope === undefined) throw incomplete("Credential must have the form KEY/DATE/REGION/dynamodb/aws4_request.");
  const signedHeaders = signed.split(";");
  // An unsigned target would let an eavesdropper turn a GetItem into a DeleteItem.
  for (const name of ["host", "x-amz-target"])
    if (!signedHeaders.includes(name)) throw incomplete(`'${name}' must be a 'SignedHeader' in the Authorization.`);
  if (keyId !== accessKeyId)
    throw new DynamoDbError(
      "UnrecognizedClientException",
      `The security token included in the request is invalid. The access key id is not this cluster's. ${ADVICE}`,
    );
  if (!scope.startsWith(stamp.slice(0, 8)))
    throw invalid("Date in Credential scope does not match the request's date.");
  return { stamp, scope, signedHeaders, signature: Buffer.from(signature) };
}

/** Passes if the signature is valid for one of the URLs. @throws DynamoDbError */
function verify(
  { stamp, scope, signedHeaders, signature }: Claim,
  secretAccessKey: string,
  { rawHeaders }: IncomingMessage,
  urls: readonly SignedUrl[],
  body: Uint8Array,
): void {
  const key = signingKeyOf(secretAccessKey, scope);
  const bodyHash = sha256(body);
  // Node's own `headers` joins the values of a repeated header with a space, or drops some.
  const values = new Map<string, string>();
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const [name, value] = [rawHeaders[i]!.toLowerCase(), rawHeaders[i + 1]!.trim().replace(/\s+/g, " ")];
    values.set(name, values.has(name) ? `${values.get(name)},${value}` : value);
  }
  const matches = ({ host, path, query }: SignedUrl): boolean => {
    const lines = signedHeaders.map((name) => `${name}:${name === "host" ? host : (values.get(name) ?? "")}\n`);
    // The path is signed with its escapes escaped again.
    const uri = path.split("/").map(escape).join("/");
    const canonical = ["POST", uri, canonicalQuery(query), lines.join(""), signedHeaders.join(";"), bodyHash];
    const expected = hmac(key, [ALGORITHM, stamp, scope, sha256(canonical.join("\n"))].join("\n")).toString("hex");
    return signature.length === expected.length && timingSafeEqual(signature, Buffer.from(expected));
  };
  if (!urls.some(matches))
    throw invalid(
      "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access " +
        `Key and signing method. ${ADVICE} Behind a proxy, start the server with its public URL as --address.`,
    );
}

/** Deriving the key costs more than the rest of the check, and it changes only with the day and the region. */
let latest: { readonly secret: string; readonly scope: string; readonly key: string | Buffer } | undefined;

function signingKeyOf(secret: string, scope: string): string | Buffer {
  if (latest?.secret !== secret || latest.scope !== scope)
    latest = { secret, scope, key: scope.split("/").reduce<string | Buffer>(hmac, `AWS4${secret}`) };
  return latest.key;
}

function timeOf({ "x-amz-date": stamp, date }: IncomingHttpHeaders): number {
  const text = String(stamp ?? date);
  const time = Date.parse(text.replace(STAMP, "$1-$2-$3T$4:$5:$6Z"));
  if (Number.isNaN(time)) throw incomplete("Authorization header requires a valid 'X-Amz-Date' or 'Date' header.");
  return time;
}

function canonicalQuery(query: string): string {
  const pairs = [...new URLSearchParams(query)].map((pair) => pair.map(escape).join("\0"));
  return pairs.sort().join("&").replaceAll("\0", "=");
}

const escape = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
const stampOf = (time: number): string => new Date(time).toISOString().replace(/[-:]|\.\d+/g, "");
const hmac = (key: string | Uint8Array, text: string): Buffer => createHmac("sha256", key).update(text).digest();
const sha256 = (data: string | Uint8Array): string => hash("sha256", data);
const incomplete = (message: string) => new DynamoDbError("IncompleteSignatureException", message);
const invalid = (message: string) => new DynamoDbError("InvalidSignatureException", message);
