/** Short forms of a student's messages and records, for a diagram. */

import { compact } from "./story.ts";

const FLAT_RECORD_IN_LIST = /(\[|, ?)(\{(?:"?[a-z]\w*"?: ?(?:"[\w-]+"|[\w.-]+)(?:, ?|(?=\}))){2,4}\})(?=[\],])/g;

/** Omits the field names in a list of small records, so that a log reads `[1·x,2·y]`. */
export function tersely(shown: string): string {
  return shown.replaceAll(
    FLAT_RECORD_IN_LIST,
    (_, before: string, record: string) => before + record.replaceAll(/\w+"?:|[" {}]/g, "").replaceAll(",", "·"),
  );
}

export function messageLabel(json: string, hiddenFields: readonly string[] = []): string {
  return compact(tersely(without(json, hiddenFields)));
}

function without(json: string, hidden: readonly string[]): string {
  try {
    return JSON.stringify(JSON.parse(json), (name, value: unknown) => (hidden.includes(name) ? undefined : value));
  } catch {
    // The end of a very long message is missing.
    return json;
  }
}
