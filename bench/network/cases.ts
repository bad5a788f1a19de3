/** The measurements of `npm run bench:network`, and the lines of the table that each of them fills. */

import { importAndReopen } from "./imports.ts";
import type { LineName, Rig, Role } from "./rig.ts";
import type { PageName } from "./site.ts";
import { join, largePut, writesBesideUpload } from "./transfers.ts";
import { firstList, idleMinute, twoHomes, twoVisits, unchangedList } from "./visits.ts";

export type Figures = Readonly<Record<string, number>>;

export interface Case<Own extends Figures = Figures> {
  /** `--only` selects cases by the start of this name. */
  readonly name: string;
  readonly page: PageName;
  /** How many such cases can run at once without distorting each other. */
  readonly atOnce: number;
  /** Short measurements are repeated, and report medians. */
  readonly isRepeated?: true;
  /** Set if the case measures another library. Its cells go beside those of the Tabring cases with the same titles. */
  readonly library?: "y-webrtc" | "PouchDB";
  measure(rig: Rig): Promise<Own>;
  /** The cells by the title of their line. */
  readonly cells: Readonly<Record<string, (figures: Own) => string>>;
}

const define = <Own extends Figures>(given: Case<Own>): Case => given as unknown as Case;
const s = (ms: number): string => `${(ms / 1_000).toFixed(ms < 9_950 ? 1 : 0)} s`;
const kB = (bytes: number): string => `${Math.round(bytes / 1_000)} kB`;
const percent = (part: number, whole: number): string => `${((100 * part) / whole).toFixed(1)} %`;
const transfer = ({ ms, bytes, lost }: Record<"ms" | "bytes" | "lost", number>): string =>
  `${s(ms)}, ${(bytes / 1e6).toFixed(2)} MB${lost === 0 ? "" : `, links lost: ${lost}`}`;

/** These cases mostly wait for their line. */
const WAITING = { page: "files", atOnce: 8 } as const;
const ALONE = { page: "list", atOnce: 1, isRepeated: true } as const;
const Y_WEBRTC = { page: "y-webrtc", library: "y-webrtc" } as const;
const firstWord = (role: Role): string => role.split(" ")[0]!;

const put = (role: Role, line: LineName): Case =>
  define({
    ...WAITING,
    name: `put-${firstWord(role)}-${line}`,
    measure: (rig) => largePut(rig, role, line),
    cells: { [`${line}: a ${role} puts 1 MB`]: transfer },
  });

const upload = (role: Role): Case =>
  define({
    ...WAITING,
    name: `upload-${firstWord(role)}`,
    measure: (rig) => writesBesideUpload(rig, role),
    cells: {
      [`slow: a ${role} uploads a file of 5 MB`]: transfer,
      [`slow: that ${role}'s small writes are seen, median / worst`]: (of) => `${s(of.medianMs)} / ${s(of.worstMs)}`,
    },
  });

const visits = (visitor: "guest" | "member" | "y-webrtc", line: "4G" | "bad"): Case =>
  define({
    ...ALONE,
    ...(line === "bad" && { atOnce: 2 }),
    ...(visitor === "y-webrtc" && Y_WEBRTC),
    name: `visits-${line}-${visitor}`,
    measure: (rig) => twoVisits(rig, visitor, line),
    cells: Object.fromEntries(
      (visitor === "y-webrtc" ? ["guest", "member"] : [visitor]).flatMap((role) =>
        (["first", "second"] as const).map((visit) => [
          `${line}: a ${role}'s ${visit} visit, data shown / write seen`,
          (of: Figures) => `${s(of[`${visit}Ms`]!)} / ${s(of[`${visit}WriteMs`]!)}`,
        ]),
      ),
    ),
  });

const idle = (visitor: "guest" | "y-webrtc"): Case =>
  define({
    ...WAITING,
    ...(visitor === "y-webrtc" ? Y_WEBRTC : { page: "list" }),
    name: `idle-${visitor}`,
    measure: (rig) => idleMinute(rig, visitor),
    cells: { "an idle guest's minute, both directions": ({ bytes }) => kB(bytes) },
  });

const imports = (page: "list" | "pouchdb"): Case =>
  define({
    ...ALONE,
    ...(page === "pouchdb" && { page, library: "PouchDB" }),
    name: `import-${page === "list" ? "tabring" : page}`,
    measure: (rig) => importAndReopen(rig, page),
    cells: { "CPU time to import / reopen 10,000 records": (of) => `${s(of.importMs)} / ${s(of.reopenMs)}` },
  });

export const CASES: readonly Case[] = [
  ...(["4G", "bad"] as const).flatMap((line) => [
    visits("guest", line),
    visits("member", line),
    visits("y-webrtc", line),
  ]),
  define({
    ...ALONE,
    name: "homes",
    measure: twoHomes,
    cells: { "4G, no `--keep`: from `openStore` to another home's data": ({ ms }) => s(ms) },
  }),
  define({
    name: "first-list",
    page: "list",
    atOnce: 1,
    measure: firstList,
    cells: {
      "a guest's first list: scripts / all bytes down": (of) => `${kB(of.scriptBytes)} / ${kB(of.bytes)}`,
      "a guest's first list: round trips": ({ trips }) => String(trips),
    },
  }),
  define({
    name: "unchanged",
    page: "list",
    atOnce: 2,
    measure: unchangedList,
    cells: {
      "share of 5,000 unchanged keys sent again, guest / member": (of) =>
        `${percent(of.guestBytes, of.firstBytes)} / ${percent(of.memberBytes, of.firstBytes)}`,
    },
  }),
  idle("guest"),
  idle("y-webrtc"),
  define({ ...WAITING, name: "join", measure: join, cells: { "slow: a member joins and copies 5 MB": transfer } }),
  put("light client", "slow"),
  put("light client", "bad"),
  put("member", "slow"),
  upload("light client"),
  upload("member"),
  imports("list"),
  imports("pouchdb"),
];
