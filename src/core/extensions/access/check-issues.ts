/**
 * Carries the reasons for which a check has refused a write to the guest, as JSON.
 *
 * Limits: ISSUES_MAX issues in ISSUES_BYTES_MAX bytes. Longer messages and paths are cut.
 */

import { utf8Length } from "../../../base/bytes.ts";
import { AccessError, type SchemaIssue } from "../../../base/errors.ts";
import { ISSUES_BYTES_MAX } from "../../dynamo/protocol/message.ts";
import { list, object, only, text } from "../../dynamo/protocol/shapes.ts";
import { parseJson } from "./access-message.ts";

const ISSUES_MAX = 8;
const MESSAGE_LENGTH_MAX = 200;
const PATH_STEPS_MAX = 8;
const STEP_LENGTH_MAX = 40;

const step = only<string | number>((given) => typeof given === "string" || typeof given === "number");
const shape = list(ISSUES_MAX, object({ message: text(0, MESSAGE_LENGTH_MAX), path: list(PATH_STEPS_MAX, step) }));

/** Copies only the message and the path, because validators also attach the input and their own internals. */
export function issuesText(issues: readonly SchemaIssue[]): string {
  const short = issues.slice(0, ISSUES_MAX).map(({ message, path = [] }) => ({
    message: message.slice(0, MESSAGE_LENGTH_MAX),
    path: Array.from(path.slice(0, PATH_STEPS_MAX), (each) => {
      const key = typeof each === "object" ? each.key : each;
      return Number.isSafeInteger(key) ? key : String(key).slice(0, STEP_LENGTH_MAX);
    }),
  }));
  while (utf8Length(JSON.stringify(short)) > ISSUES_BYTES_MAX) short.pop();
  return JSON.stringify(short);
}

type Subject = Pick<AccessError, "role" | "action"> & { readonly target: string };

/** `json` is undefined if no member could run the check. */
export function checkError(subject: Subject, json: string | undefined): AccessError {
  const target = JSON.stringify(subject.target);
  if (json === undefined)
    return new AccessError(
      `Writes to ${target} must be checked, but no reachable member has the check. This attempt changed nothing. ` +
        "Retry once a server with that check in its `checks` is running.",
      { reason: "unchecked", ...subject },
    );
  const issues = parseJson(shape, json) ?? [];
  const shown = issues.slice(0, 3).map(({ message, path }) => (path.length > 0 ? `${path.join(".")}: ` : "") + message);
  return new AccessError(
    `The server's check refused the write to ${target} (${shown.join("; ")}). Nothing was changed. ` +
      "Make a change that the check allows.",
    { reason: "invalid", issues, ...subject },
  );
}
