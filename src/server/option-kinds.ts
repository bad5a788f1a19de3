/** What the options of `startServer` and `startDynamoDbDev` have in common. */

import { type Kind, kind } from "../host/driver/arguments.ts";

export const NOTHING_STARTED = "Nothing was started.";
/** Stands for a folder outside the project; see `storage/default-folder.ts`. */
export const DEFAULT_DATA_FOLDER = ".tabring";

export const upTo = (most: number): Kind =>
  kind(
    `a whole number from 0 to ${most}`,
    (given) => typeof given === "number" && Number.isInteger(given) && given >= 0 && given <= most,
  );
export const NAME = kind("a non-empty string", (given) => typeof given === "string" && given !== "");

/** The default of `onNotice`. */
export const warn = (text: string): void => console.warn(`Tabring: ${text}`);
