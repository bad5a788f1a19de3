/**
 * Base64 with padding, and base64url without it (RFC 4648). The decoders throw for malformed input. They use `atob` and
 * `btoa`, because Chrome 108 lacks `Uint8Array.fromBase64`.
 */

/** Declared here because every runtime has these functions, and they have no side effects. */
declare const atob: (base64: string) => string;
declare const btoa: (bytes: string) => string;

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export function toBase64Url(bytes: Uint8Array): string {
  return toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

export function fromBase64Url(text: string): Uint8Array {
  return fromBase64(text.replaceAll("-", "+").replaceAll("_", "/"));
}
