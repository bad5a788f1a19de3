/** Short forms of a student's messages and records, for a diagram. */

import { compact } from "./story.ts";

/** Omits the fields in `hidden`, and the field names in a list of records, so that a log reads `[1·x,2·y]`. */
export function messageLabel(json: string, hidden: readonly string[] = []): string {
  const flat = /(?<=[[,])\{(?:"[a-z]\w*":(?:"[\w-]+"|[\w.-]+),?){2,4}\}(?=[\],])/g;
  const valuesOf = (record: string) => record.replaceAll(/"\w+":|["{}]/g, "").replaceAll(",", "·");
  return compact(without(json, hidden).replaceAll(flat, valuesOf));
}

function without(json: string, hidden: readonly string[]): string {
  try {
    return JSON.stringify(JSON.parse(json), (name, value: unknown) => (hidden.includes(name) ? undefined : value));
  } catch {
    // The end of a very long message is missing.
    return json;
  }
}
