/** `tabring usage` and `tabring reclaim`: which guests use the space, and freeing it. */

import { assertOneOf, countOf, usageFailure } from "./arguments.ts";
import { assertDataOnline, linksSettled } from "./cluster-waits.ts";
import type { Call, Command, Flags } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { ARCHIVE_TIMEOUT_MS } from "./export.ts";
import { counted, shownName, shownSize } from "./printable.ts";

const WHOM: Flags = {
  person: ["ID", "a person: 20 hexadecimal digits"],
  user: ["ID", "a user id, as passed to `grant`"],
};

export const usage: Command = {
  summary: "show how many bytes each guest stores",
  operands: [],
  details: `Lists the persons that store the most, with their largest buckets. The sizes are those that a role's
limits.storedBytes counts. Exits with 7 if they may be wrong, because a member is away or still counting.

  tabring usage --limit 10
  tabring usage --user u17 --json`,
  flags: { ...WHOM, limit: ["N", "list at most this many persons (default 100)"] },
  async run(call) {
    const { flags, terminal } = call;
    const options = {
      ...whomOf(call),
      limit: flags["limit"] === undefined ? undefined : countOf("limit", flags["limit"]),
    };
    const report = await (await connected(call)).usage(options);
    const rows = report.persons.map(({ person, bytes, buckets }) => {
      const shares = buckets.map((each) => `${shownName(each.name)} ${shownSize(each.bytes)}`);
      return [person, shownSize(bytes), shares.join(", ")] as const;
    });
    const table = [["PERSON", "SIZE", "BUCKETS"] as const, ...rows, ["total", shownSize(report.bytes), ""] as const];
    if (call.isJson) await terminal.json(report);
    else
      await terminal.lines(
        table.map(([who, size, rest]) => `${who.padEnd(20)} ${size.padStart(11)}  ${rest}`.trimEnd()),
      );
    if (!report.complete)
      throw new CommandFailure("incomplete", "The sizes may be wrong: a member is away, or is still counting. Retry.");
  },
};

export const reclaim: Command = {
  summary: "delete the values and files that one guest has stored",
  operands: ["[BUCKET/PREFIX]"],
  details: `Deletes what the person has written last, in all buckets or below the prefix, and leaves the siblings of
other writers. Counters, sets, records and sealed values that others have changed too are spared without --shared,
and Yjs documents unless the prefix starts with $yjs/. It works on a full server, and is safe to run again. Try it
with --preview first. Deleted keys keep a little space until "tabring purge".

  tabring reclaim --user u17 --preview
  tabring reclaim photos/files/2026/ --person 3f9c0a51d2e47b86a1c0`,
  flags: {
    ...WHOM,
    shared: ["", "also delete values that hold the changes of others"],
    preview: ["", "only count what would be deleted"],
  },
  timeoutMs: ARCHIVE_TIMEOUT_MS,
  async run(call) {
    const { operands, flags, terminal, signal } = call;
    const [whom, [path], dryRun] = [whomOf(call), operands, "preview" in flags];
    if (whom === undefined) throw usageFailure("A reclaim needs a guest", "Use --person or --user");
    // An unset shell variable must not select everything, nor the bucket "notes" also "notes-old".
    if (path === "") throw usageFailure("The prefix is empty", "Omit it to delete in all buckets");
    const prefix = path === undefined || path.includes("/") ? (path ?? "") : `${path}/`;
    const report = await (
      await connected(call)
    ).reclaim({ ...whom, prefix, shared: "shared" in flags, dryRun, signal });
    if (call.isJson) await terminal.json({ preview: dryRun, ...report });
    else if (!terminal.isQuiet || dryRun)
      await terminal.lines([
        `${dryRun ? "Would delete" : "Deleted"} ${shownSize(report.bytes)} in ${counted(report.keys, "key")}.`,
        ...(report.spared > 0
          ? [`Spared ${counted(report.spared, "key")} that others have changed too; see --shared.`]
          : []),
      ]);
    if (!report.complete)
      throw new CommandFailure(
        "incomplete",
        "Members that may hold further values are away. Run the command again later.",
      );
  },
};

function whomOf({ flags }: Call): { person: string } | { user: string } | undefined {
  assertOneOf(flags, "person", "user");
  const { person, user } = flags;
  if (person !== undefined) return { person };
  return user === undefined ? undefined : { user };
}

async function connected(call: Call) {
  const store = await call.connect();
  await linksSettled(store, call);
  assertDataOnline(store);
  return store;
}
