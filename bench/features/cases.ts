/** The cases of `npm run bench:features`. */

import { emptyNode, exportAndRestore, get, list } from "./commands.ts";
import { playwrightTest } from "./fixture/start.ts";
import { type Scenario, inTabs } from "./in-tabs.ts";
import { EDITS } from "./inputs.ts";
import type { ServerName } from "./servers.ts";
import type { PageName } from "./site.ts";
import type { Trial } from "./trial.ts";

/** Each case runs at its usual size, and at this many times that. */
export const SCALE = 10;

/** Cases that have the same baseline object share its measurement. */
export interface Baseline {
  readonly name: string;
  readonly trial: Trial;
}

export interface Case {
  /** The feature, and the job at size N. */
  readonly title: string;
  readonly role: string;
  readonly size: number;
  /** True if the job stays the same, and only the data around it grows. */
  readonly isFixed?: boolean;
  readonly trial: Trial;
  readonly baseline: Baseline;
}

type Script = readonly [scenario: Scenario, page: PageName, job: string];

const EVERY_ROLE = ["member", "light client", "guest"] as const;
const MEMBER_AND_GUEST = ["member", "guest"] as const;
const MEMBER = ["member"] as const;

const beside = (name: string, script: Script, server: ServerName): Baseline => ({
  name,
  trial: inTabs(...script, server),
});

/** A case for each role. The default baseline is the job of the same name in y-webrtc's page. */
function casesOf(
  title: string,
  size: number,
  roles: readonly ServerName[],
  script: Script,
  baseline = beside("y-webrtc", [script[0], "y-webrtc", script[2]], "y-webrtc"),
): Case[] {
  return roles.map((role) => ({ title, role, size, trial: inTabs(...script, role), baseline }));
}

const fixed = (cases: readonly Case[]): Case[] => cases.map((each) => ({ ...each, isFixed: true }));
const overHttp = (job: string) => beside("HTTP and IndexedDB", ["live", "platform", job], "http");
const bare = (page: PageName, job: string) => beside("bare `live`", ["live", page, job], "member");
const inMemory = (job: string) => beside("local-only collection", ["alone", "tanstack", job], "member");
const inBucket = (job: string, role: ServerName) => beside("a bucket", ["live", "buckets", job], role);
const toFile = beside("IndexedDB to a JSON file", ["alone", "platform", "export"], "http");
const fromFile = beside("a JSON file to IndexedDB", ["alone", "platform", "restore"], "http");
const node: Baseline = { name: "`node -e 0`", trial: emptyNode };
const command = (title: string, trial: Trial): Case => ({
  title,
  role: "light client",
  size: 300,
  trial,
  baseline: node,
});

const [KEPT, LIGHT] = ["member, keeping server", "light client"] as const;

export const CASES: readonly Case[] = [
  casesOf("buckets: `putMany` of N cards", 400, EVERY_ROLE, ["live", "buckets", "fill"]),
  casesOf("buckets: a reload with N cards", 400, MEMBER_AND_GUEST, ["reload", "buckets", "fill"]),
  casesOf("counters: N additions", 70, MEMBER_AND_GUEST, ["live", "crdt", "counter"]),
  casesOf("sets: N additions", 70, ["member", LIGHT], ["live", "crdt", "set"]),
  casesOf("records: an edit of each of N", 70, MEMBER_AND_GUEST, ["live", "crdt", "records"]),
  casesOf("Yjs: N keystrokes", 300, MEMBER_AND_GUEST, ["live", "yjs", "typing"]),
  casesOf("Yjs: a reload with N paragraphs", 200, MEMBER, ["reload", "yjs", "paragraphs"]),
  casesOf("presence: N moves", 100, MEMBER_AND_GUEST, ["live", "presence", "moves"]),
  casesOf("files: a file of N MB", 2, MEMBER_AND_GUEST, ["live", "files", "large"], overHttp("large")),
  casesOf("files: N files of 20 kB", 12, ["member", LIGHT], ["live", "files", "many"], overHttp("many")),
  casesOf("tables: N puts in turn", 30, [KEPT], ["live", "tables", "puts"], inBucket("puts", KEPT)),
  casesOf("tables: N puts in turn", 30, ["guest"], ["live", "tables", "puts"], inBucket("puts", "guest")),
  casesOf("tables: `batch` of N cards", 400, [LIGHT], ["live", "tables", "fill"], inBucket("fill", LIGHT)),
  fixed([
    ...casesOf(
      `React: ${EDITS} edits in a \`useList\` of N`,
      200,
      MEMBER,
      ["live", "react", "list"],
      bare("react", "bareList"),
    ),
    ...casesOf(
      `Svelte: ${EDITS} edits in a \`reactive\` list of N`,
      200,
      MEMBER,
      ["live", "svelte", "list"],
      bare("svelte", "bareList"),
    ),
    ...casesOf(
      `TanStack DB: ${EDITS} updates among N rows`,
      300,
      MEMBER,
      ["alone", "tanstack", "update"],
      inMemory("localUpdate"),
    ),
  ]),
  casesOf(
    "React: a reload with N of `useValue`",
    100,
    MEMBER,
    ["reload", "react", "cells"],
    beside("bare `live`", ["reload", "react", "bareCells"], "member"),
  ),
  casesOf("TanStack DB: `insert` of N rows", 300, MEMBER, ["alone", "tanstack", "insert"], inMemory("localInsert")),
  casesOf("backups: `export` of N cards", 300, MEMBER, ["alone", "backups", "export"], toFile),
  casesOf("backups: `restore` of N cards", 300, MEMBER, ["alone", "backups", "restore"], fromFile),
  casesOf("backups: `exportJson` of N cards", 300, MEMBER, ["alone", "backups", "exportJson"], toFile),
  casesOf("backups: `importJson` of N cards", 300, MEMBER, ["alone", "backups", "importJson"], fromFile),
  casesOf(
    "mailbox: a new device gets N cards",
    300,
    ["member, mailbox"],
    ["later", "buckets", "fill"],
    beside("a keeping server", ["later", "buckets", "fill"], KEPT),
  ),
  fixed([command("command: `get` among N cards", get)]),
  command("command: `list` of N cards", list),
  command("command: `export` and `restore` of N cards", exportAndRestore),
  {
    title: "fixture: a test with N devices",
    role: KEPT,
    size: 1,
    trial: playwrightTest("with the fixture"),
    baseline: { name: "bare Playwright pages", trial: playwrightTest("with bare pages") },
  },
].flat();

export const nameOf = ({ title, role }: Case): string => `${title.replaceAll("`", "")} (${role})`;
