/** Validates the `history` setting and the moment of a restore. */

import { HISTORY_KEEP_MS, type TableSettings } from "../../../core/tables/table-request.ts";
import { isPlain, kind } from "../../../host/driver/arguments.ts";

const { min, max } = HISTORY_KEEP_MS;
const isBetween = (given: unknown, low: number, high: number): boolean =>
  typeof given === "number" && given >= low && given <= high;

function isHistory(given: unknown): given is TableSettings["history"] {
  if (!isPlain(given)) return given === "off";
  return Object.keys(given).length === 1 && Number.isInteger(given["keepMs"]) && isBetween(given["keepMs"], min, max);
}

export const HISTORY = kind(`"off", or { keepMs } with an integer from ${min} to ${max}`, isHistory);

export const MOMENT = kind("a Date, or a time in milliseconds since 1970", (given) =>
  isBetween(given instanceof Date ? given.getTime() : given, 0, 8.64e15),
);
