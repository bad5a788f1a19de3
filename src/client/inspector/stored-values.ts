/** Turns stored bytes into text without the application's codec: JSON, other UTF-8, or hexadecimal digits. */

import { toHex } from "../../base/bytes.ts";
import { SealError } from "../store/buckets/seal-error.ts";
import { ValueCipher, isSealed } from "../store/buckets/value-cipher.ts";

export interface ShownValue {
  /** The format and the stored size, such as "JSON, 12 bytes". */
  readonly format: string;
  readonly text: string;
  /** Enough of `text` for a preview, if the whole of it is costly to compute. */
  readonly start?: string;
  /** True for a sealed value that no known key opens. `text` then says why. */
  readonly isLocked?: boolean;
}

const START_BYTES = 64;
/** Indentation grows with the square of the depth, so a small value could otherwise become a huge text. */
const GROWTH_MAX = 20;

/** Keeps a byte order mark, because it is part of the value. */
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

/** Indents JSON, unless parsing would change it, as it does with large numbers and repeated names. */
export function indented(json: string): string {
  const value: unknown = JSON.parse(json);
  const text = JSON.stringify(value) === json ? JSON.stringify(value, undefined, 2) : json;
  return text.length <= GROWTH_MAX * json.length ? text : json;
}

export class ValueReader {
  /** Counts the calls of `useKey`, after each of which values have to be shown again. */
  keysEntered = 0;
  readonly #cluster: string;
  /** The key of the store's invite, and the last key that the user has entered. */
  readonly #ciphers: { invited?: ValueCipher; entered?: ValueCipher } = {};

  constructor({ cluster, seal }: { readonly cluster: string; readonly seal?: string | undefined }) {
    this.#cluster = cluster;
    if (seal !== undefined) this.#ciphers.invited = new ValueCipher(seal, cluster);
  }

  useKey(seal: string): void {
    this.keysEntered++;
    this.#ciphers.entered = new ValueCipher(seal, this.#cluster);
  }

  show(key: string, stored: Uint8Array): ShownValue {
    const size = counted(stored.length, "byte");
    if (!isSealed(stored)) return shown(stored, size);
    let text = "Sealed with a key that the inspector does not have.";
    for (const cipher of Object.values(this.#ciphers))
      try {
        return shown(cipher.open(key, stored), `sealed, ${size}`);
      } catch (error) {
        if (!(error instanceof SealError)) throw error;
        if (error.reason === "altered") text = "Sealed, but altered or copied from another key, bucket or cluster.";
      }
    return { format: `sealed, ${size}`, text, isLocked: true };
  }
}

function shown(bytes: Uint8Array, size: string): ShownValue {
  const text = attempt(() => decoder.decode(bytes));
  const json = text === undefined ? undefined : attempt(() => indented(text));
  if (json !== undefined) return { format: `JSON, ${size}`, text: json };
  if (text !== undefined && !/[^\P{Cc}\t\n\r]/u.test(text)) return { format: `text, ${size}`, text };
  const hex = (part: Uint8Array): string => toHex(part).replace(/..(?!$)/g, "$& ");
  return {
    format: `binary, ${size}`,
    start: hex(bytes.subarray(0, START_BYTES)),
    get text() {
      return hex(bytes);
    },
  };
}

function attempt(decode: () => string): string | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}
