/** What the options of `startServer` and `startDynamoDbDev` have in common. */

import { type Kind, kind } from "../host/driver/arguments.ts";

export const NOTHING_STARTED = "Nothing was started.";
export const DEFAULT_DATA_FOLDER = ".tabring";

export const upTo = (most: number): Kind =>
  kind(
    `a whole number from 0 to ${most}`,
    (given) => typeof given === "number" && Number.isInteger(given) && given >= 0 && given <= most,
  );
export const NAME = kind("a non-empty string", (given) => typeof given === "string" && given !== "");
