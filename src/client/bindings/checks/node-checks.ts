/** The option `checks`: validates it, and gives a node checks that never throw. */

import type { SchemaIssue } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { issuesText } from "../../../core/extensions/access/check-issues.ts";
import { CHECKED_NAME } from "../../../core/extensions/access/role.ts";
import type { ValueChecks } from "../../../core/extensions/access/value-checks.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Kind, isPlain } from "../../../host/driver/arguments.ts";
import { personOfUser } from "../../../host/wire/grant.ts";
import type { Check, RunCheck } from "./check.ts";

/** A guest can make a faulty check throw at will, so each check's errors are reported only this often. */
const NOTICE_EVERY_MS = 60_000;
/** The error itself may contain data that the guest may not read. */
const THROWN: readonly SchemaIssue[] = [{ message: "The check failed with an error, which the server has logged" }];

export type Checks = Readonly<Record<string, Check>>;

export const CHECKS: Kind = {
  wanted: "an object that maps distinct names of buckets and tables to results of `check`",
  own(given) {
    if (!isPlain(given)) return undefined;
    const names = Object.keys(given);
    const fits = (name: string) =>
      CHECKED_NAME.test(name) && typeof (given[name] as Check | null)?.["~check"] === "function";
    return names.every(fits) && new Set(names.map(composed)).size === names.length ? { ...given } : undefined;
  },
};

export function nodeChecks(checks: Checks, cluster: string, notice: (text: string) => void): ValueChecks {
  const byName = new Map(
    Object.entries(checks).map(([name, { "~check": run }]) => [
      composed(name),
      { name, run: run as RunCheck, noticedAt: -Infinity },
    ]),
  );
  const reads = [...byName].flatMap(([name, { run }]) => (run.reads ? { name, reads: run.reads } : []));
  return {
    names: [...byName.keys()],
    reads: reads.length > 0 ? reads : undefined,
    issuesOf(write) {
      const entry = byName.get(composed(write.name))!;
      const { person, role, scopes } = write.writer;
      const source = write.personsFrom ?? cluster;
      const isUser = (user: unknown) => typeof user === "string" && personOfUser(source, user) === person;
      let isUnread = false;
      const versionsOf = (key: Key) => write.versionsOf!(key) ?? void (isUnread = true);
      const watched = write.versionsOf ? { ...write, versionsOf } : write;
      try {
        const issues = entry.run(watched, { person, role, scopes: [...scopes], isUser }, entry.name);
        return issues && issuesText(issues);
      } catch (error) {
        if (!isUnread && Math.abs(write.wall - entry.noticedAt) >= NOTICE_EVERY_MS) {
          entry.noticedAt = write.wall;
          const what = error instanceof Error ? (error.stack ?? error.message) : "a value that is no Error";
          // The node is in the middle of a step, which the application's listener must not interrupt.
          queueMicrotask(() => notice(`The check of "${entry.name}" refused a write, because it threw ${what}`));
        }
        return issuesText(THROWN);
      }
    },
  };
}
