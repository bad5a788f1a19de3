/** One key of a bulk call. A call makes all of these in its first step, so they leave what they can for later. */

import type { BucketPutResult, Context } from "../../api.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Turn } from "../../offline/request-host.ts";
import type { Change } from "../change-traits.ts";
import { jsonCopy } from "../json.ts";
import type { BucketWrite } from "./bucket-writes.ts";
import type { KeyForms } from "./key-forms.ts";

export interface ChangePut<Value> {
  readonly key: string;
  /** Computes the value from the key's record. */
  readonly change?: Change<Value> | undefined;
  /** Throws if the value is invalid, and otherwise returns its length as JSON. Unlike `prepare`, it keeps nothing. */
  validate?(): number;
  /** Sets `change`, or throws if the value is invalid. */
  prepare?(): void;
  onWritten?(): void;
}

export interface Encoding<Value> {
  readonly formsOf: (key: unknown) => KeyForms;
  readonly encode: (address: Key, value: Value) => Uint8Array;
}

export class BulkWrite<Value> {
  readonly key: string;
  context: Context | undefined;
  /** In place of a value. */
  put: ChangePut<Value> | undefined;
  /** Set for the delete with which a `clear` precedes a later write. It is called if the key has a value. */
  onValue: (() => void) | undefined;
  /** Whether `put` is valid, and cannot exceed a limit if its key has no record. */
  isSafeIfNew = false;
  /** These two are dropped once the key is written, so that a long call frees its memory as it goes. */
  write: BucketWrite<Value> | undefined;
  turn: Turn | undefined;
  result: BucketPutResult | undefined;
  readonly #encoding: Encoding<Value>;
  #forms: KeyForms | undefined;
  #copy: Value | undefined;
  #bytes: Uint8Array | null = null;

  constructor(key: string, encoding: Encoding<Value>, forms?: KeyForms) {
    this.key = key;
    this.#encoding = encoding;
    this.#forms = forms;
  }

  /** Throws if the key is invalid. */
  get forms(): KeyForms {
    return (this.#forms ??= this.#encoding.formsOf(this.key));
  }

  get hasValue(): boolean {
    return this.#copy !== undefined || this.#bytes !== null;
  }

  /** Throws if the value is invalid. */
  get bytes(): Uint8Array | null {
    if (this.#copy !== undefined) this.setValue(this.#copy, false);
    return this.#bytes;
  }

  /** `mayWait` only copies a JSON value, which is much cheaper than validating and encoding it. */
  setValue(value: Value, mayWait: boolean): void {
    const copy = mayWait ? (jsonCopy(value) as Value | undefined) : undefined;
    if (copy === undefined) this.#bytes = this.#encoding.encode(this.forms.fresh, value);
    this.#copy = copy;
  }
}
