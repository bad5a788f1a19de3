/** Validates the operator's HTTPS certificate, or generates a self-signed certificate. */

import { X509Certificate, createPrivateKey, generateKeyPairSync, randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import { createSecureContext } from "node:tls";
import { writePrivate } from "../storage/private-files.ts";
import { decodeText } from "../../host/driver/text-encodings.ts";

/** A certificate, optionally followed by its chain, and its private key. Both are PEM strings. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

const DAY_MS = 86_400_000;
const VALID_MS = 30 * DAY_MS;
const FILE = "tabring.pem";

const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----/gs;

/**
 * Normalizes the PEM blocks of a file to the strict form that OpenSSL reads. Editors, mail and environment variables
 * add byte order marks, indentation and different line endings (RFC 7468, section 3). Other defects are left for {@link
 * validateCertificate} to report.
 */
export function tidyPem(given: string | Uint8Array): string {
  const text = typeof given === "string" ? given : decodeText(given, "lenient");
  const blocks = [...text.matchAll(PEM_BLOCK)];
  // Dropping a truncated block would silently shorten the chain.
  if (blocks.length === 0 || blocks.length !== text.split("-----BEGIN ").length - 1) return text;
  return blocks
    .map(([, label, body = ""]) => {
      const lines = body.replace(/\\[nr]|\s/g, "").replace(/.{1,64}/g, "$&\n");
      return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
    })
    .join("");
}

/** Returns the reason why the certificate cannot be used until `untilMs`, or undefined if it is valid. */
export function validateCertificate({ cert, key }: Certificate, untilMs = Date.now()): string | undefined {
  const isCertificate = (text: string): boolean => /-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(text);
  const isKey = (text: string): boolean => text.includes("PRIVATE KEY-----");
  if (cert.trim() === "" || key.trim() === "") return `${cert.trim() === "" ? "it" : "its key"} is empty`;
  if (!isCertificate(cert) && isKey(cert) && isCertificate(key)) return "the certificate and the key are swapped";
  if (cert.includes("CERTIFICATE REQUEST-----") && !isCertificate(cert))
    return "it is a signing request (CSR), not the certificate that was issued for it";
  if (!isCertificate(cert)) return 'it has no line "BEGIN CERTIFICATE"; DER and PKCS #12 must be converted to PEM';
  if (!isKey(key)) return 'its key has no line "BEGIN PRIVATE KEY"; DER and PKCS #12 must be converted to PEM';
  if (/BEGIN ENCRYPTED|Proc-Type: ?4,ENCRYPTED/.test(key)) return "its key has a password; `openssl pkey` removes it";
  let failure = "the PEM text of its key is corrupt or incomplete";
  try {
    const privateKey = createPrivateKey(key);
    failure = "its PEM text is corrupt or incomplete";
    const parsed = new X509Certificate(cert);
    if (!parsed.checkPrivateKey(privateKey)) {
      const chain = (cert.match(PEM_BLOCK) ?? []).filter(isCertificate);
      return chain.some((each) => new X509Certificate(each).checkPrivateKey(privateKey))
        ? "the server's own certificate must come first in the chain"
        : "the key belongs to another certificate";
    }
    failure = "TLS rejects it or its chain";
    createSecureContext({ cert, key });
    return Date.parse(parsed.validTo) < untilMs ? `it expired on ${parsed.validTo}` : undefined;
  } catch (error) {
    return `${failure} (${(error as Error).message})`;
  }
}

/** Returns the certificate's DNS names, except localhost, which other devices cannot use. */
export function namesOf({ cert }: Certificate): string[] {
  const names = new X509Certificate(cert).subjectAltName?.match(/(?<=DNS:)[\w.-]+/g) ?? [];
  return names.filter((name) => name !== "localhost");
}

/**
 * Returns the certificate in the data folder if it is valid for at least another day, and otherwise generates a new
 * one. Reuse matters because a phone accepts one specific certificate, and its open pages cannot reconnect to a server
 * that restarts with a different one.
 */
export async function ownCertificate(dataFolder: string, addresses: readonly string[]): Promise<Certificate> {
  const text = await readFile(join(dataFolder, FILE), "utf8").catch(() => "");
  const [cert = "", key = ""] = text.split(/(?=-----BEGIN )/);
  const kept = { cert, key };
  const isValid = validateCertificate(kept, Date.now() + DAY_MS) === undefined;
  // A certificate from a time when the clock was ahead is not valid yet.
  return isValid && Date.parse(new X509Certificate(cert).validFrom) <= Date.now()
    ? kept
    : newCertificate(["localhost", ...addresses]);
}

export function keepCertificate(dataFolder: string, { cert, key }: Certificate): Promise<void> {
  return writePrivate(join(dataFolder, FILE), Buffer.from(cert + key));
}

export async function newCertificate(hosts: readonly string[], nowMs = Date.now()): Promise<Certificate> {
  const { pki, md } = (await import("node-forge")).default;
  const { publicKey, privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2_048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const made = pki.createCertificate();
  const name = [{ name: "commonName", value: "Tabring" }];
  made.publicKey = pki.publicKeyFromPem(publicKey);
  made.serialNumber = `01${randomBytes(15).toString("hex")}`;
  // Backdate the certificate, because a phone's clock may be behind.
  made.validity = { notBefore: new Date(nowMs - DAY_MS), notAfter: new Date(nowMs + VALID_MS) };
  made.setSubject(name);
  made.setIssuer(name);
  // In RFC 5280, type 2 is a DNS name and type 7 is an IP address.
  const altNames = hosts.map((host) => (isIP(host) === 0 ? { type: 2, value: host } : { type: 7, ip: host }));
  made.setExtensions([
    { name: "extKeyUsage", serverAuth: true },
    { name: "subjectAltName", altNames },
  ]);
  made.sign(pki.privateKeyFromPem(privateKey), md.sha256.create());
  return { cert: pki.certificateToPem(made), key: privateKey };
}
