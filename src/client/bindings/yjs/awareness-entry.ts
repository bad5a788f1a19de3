/**
 * One client's entry in the awareness format of y-protocols: a count, then the client id, clock and JSON state. That
 * library cannot inspect an update without applying it, and an update may speak for any number of clients.
 */

import { type Awareness, encodeAwarenessUpdate } from "y-protocols/awareness";
import { fromBase64 } from "../../../base/base64.ts";

export interface AwarenessEntry {
  readonly client: number;
  readonly clock: number;
  readonly state: unknown;
}

/** Returns undefined unless the base64 text is a well-formed update for exactly one client. */
export function decodeEntry(text: string): AwarenessEntry | undefined {
  try {
    const bytes = fromBase64(text);
    let at = 0;
    const varint = (): number => {
      for (let [value, scale] = [0, 1]; at < bytes.length; scale *= 128) {
        value += (bytes[at]! % 128) * scale;
        if (bytes[at++]! < 128) return value;
      }
      return NaN;
    };
    const [count, client, clock, length] = [varint(), varint(), varint(), varint()];
    if (count !== 1 || at + length !== bytes.length || ![client, clock].every(Number.isSafeInteger)) return undefined;
    return { client, clock, state: JSON.parse(new TextDecoder().decode(bytes.subarray(at))) };
  } catch {
    return undefined;
  }
}

export function encodeEntry({ client, clock, state }: AwarenessEntry): Uint8Array {
  const source = { meta: new Map([[client, { clock }]]), states: new Map([[client, state]]) };
  return encodeAwarenessUpdate(source as Awareness, [client]);
}
