/** Codecs see only bytes, so their errors cannot say which key has the undecodable value. */

import { TabringError } from "../../../base/errors.ts";

/** Runs `decode` on the value of `key`. A `SyntaxError` stays one, because callers test for that class. */
export function decoding<Value>(key: string, decode: () => Value): Value {
  try {
    return decode();
  } catch (cause) {
    const quoted = JSON.stringify(key);
    if (cause instanceof TabringError && cause.code === "wrong-kind")
      throw Object.assign(cause, { key, message: cause.message.replace("value", () => `value of ${quoted}`) });
    if (!(cause instanceof SyntaxError) || cause.name !== "SyntaxError") throw cause;
    const message =
      `The value of ${quoted} cannot be decoded (${cause.message}). It was left unchanged. Overwrite or delete it, ` +
      'or open the bucket with `unreadable: "report"` to list the other keys.';
    throw Object.assign(new SyntaxError(message, { cause }), { code: "undecodable", key });
  }
}
