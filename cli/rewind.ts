/** `tabring rewind`: resets a bucket to an earlier moment of its history. */

import { durationOf, usageFailure } from "./arguments.ts";
import { assertDataOnline, linksSettled } from "./cluster-waits.ts";
import type { Command } from "./command.ts";
import { ARCHIVE_TIMEOUT_MS } from "./export.ts";
import { counted, shownName } from "./printable.ts";

const AGO_MS_MAX = 3_650 * 86_400_000;
/** The offset is required, because the command may run on a server in another time zone than its user's. */
const MOMENT = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

export const rewind: Command = {
  summary: "reset a bucket to its values at an earlier time",
  operands: ["BUCKET"],
  details: `Resets every key of BUCKET to its value at that time, and deletes the keys that had none. The
members must keep the bucket's history (--history). Try it with --preview first. It is safe to run again
with the same --to.

  tabring rewind prices --ago 10m --preview
  tabring rewind prices --to 2027-03-01T14:30Z`,
  flags: {
    to: ["TIME", "the moment, with its time zone, such as 2027-03-01T14:30+01:00"],
    ago: ["DURATION", "the moment, counted back from now, such as 90s or 2h"],
    erased: ["skip|restore", "for the data of users erased since: skip it (default), or bring it back"],
    preview: ["", "only count the keys that would change"],
  },
  timeoutMs: ARCHIVE_TIMEOUT_MS,
  async run(call) {
    const { operands, flags, terminal, signal, timeoutMs } = call;
    const { to, ago } = flags;
    const bucket = /^([^/]+)\/?$/.exec(operands[0]!)?.[1];
    if (bucket === undefined) throw usageFailure("A rewind applies to a whole bucket", 'Use the name before the "/"');
    if ((to === undefined) === (ago === undefined))
      throw usageFailure("A rewind needs one moment", "Use --to or --ago");
    const at = to === undefined ? Date.now() - durationOf("ago", ago!, AGO_MS_MAX) : momentOf(to);
    const store = await call.connect();
    await linksSettled(store, call);
    assertDataOnline(store);
    const isPreview = "preview" in flags;
    const moment = new Date(at).toISOString();
    // A repetition with --ago would go back to another moment.
    if (!isPreview && ago !== undefined) terminal.note(`To repeat this rewind, use --to ${moment}`);
    const report = await store[isPreview ? "previewRewind" : "rewind"](bucket, at, {
      ...(flags["erased"] === "restore" && { erased: "restore" }),
      signal,
      partTimeoutMs: timeoutMs,
    });
    const { keys, changed, deleted, broughtBack, expired = 0, erased = 0, unread } = report;
    if (call.isJson) await terminal.json({ bucket, at, preview: isPreview, ...report });
    else if (!terminal.isQuiet || isPreview)
      await terminal.lines([
        `${isPreview ? "Would rewind" : "Rewound"} ${shownName(bucket)} to ${moment}: of ${counted(keys, "key")}, ` +
          `${changed} changed, ${deleted} deleted and ${broughtBack} brought back.`,
      ]);
    if (expired > 0) terminal.note(`Left out ${counted(expired, "earlier value")} that expired since.`);
    if (erased > 0) terminal.note(`Left out ${counted(erased, "key")} of users who have been erased since.`);
    if (unread)
      terminal.note(`Could not read ${counted(unread.length, "member")}. Writes stored only there were left out.`);
  },
};

function momentOf(text: string): number {
  const day = MOMENT.exec(text)?.[1];
  const at = Date.parse(text);
  // `Date.parse` takes February 30 for a day in March.
  if (day !== undefined && at >= 0 && new Date(day).toISOString().startsWith(day)) return at;
  throw usageFailure(`--to is ${JSON.stringify(text)}`, "Use a date, time and zone, such as 2027-03-01T14:30Z");
}
