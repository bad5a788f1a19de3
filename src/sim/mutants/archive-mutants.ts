/** Deliberate bugs in point-in-time restore. Each names a seed of the workload "restores" that catches it. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const WRONG = "A restored table differs from the table at that moment.";
const RESERVED = "An interrupted restore keeps its name and its space.";

const by = (archiveSeed: number) => ({ caughtBy: ["look-back"], archiveSeed }) as const;

export const archiveMutants = mutantsIn<Mutant & { readonly archiveSeed: number }>({
  "server/table-history/segment.ts": {
    "restore-omits-its-moment": {
      trap: WRONG,
      bug: "The replay stops before the writes of the requested millisecond.",
      ...by(1),
      find: "time > at",
      replace: "time >= at",
    },
    "failed-append-is-forgotten": {
      trap: WRONG,
      bug: "Changes leave the queue before they are on disk.",
      ...by(1),
      find: "[...this.#pending]",
      replace: "this.#pending.splice(0)",
    },
  },
  "server/table-history/recorder.ts": {
    "segment-skips-missed-entries": {
      trap: WRONG,
      bug: "A segment continues after its replica has installed a snapshot.",
      ...by(2),
      find: "if (entry === undefined) segment.end();",
      replace: "if (entry === undefined) manifest.last = { ...manifest.last, index: manifest.last.index + 1 };",
      also: [
        {
          file: "server/table-history/recorder.ts",
          find: "rows === undefined || !continues(replica, segment)",
          replace: "false",
        },
      ],
    },
  },
  "server/table-history/archive-files.ts": {
    "corrupt-frame-ends-the-file": {
      trap: WRONG,
      bug: "A frame with a wrong checksum is taken for a torn append.",
      ...by(2),
      find: "head.getUint32(4)) throw new CorruptFile(name, offset);",
      replace: "head.getUint32(4)) return;",
    },
  },
  "server/table-history/restorer.ts": {
    "interrupted-restore-stays": {
      trap: RESERVED,
      bug: "A server aborts no restore of an earlier run.",
      ...by(1),
      find: "jobIn(row).startsWith(node)",
      replace: "this.#active.has(jobIn(row))",
    },
  },
  "core/tables/point-in-time/staged-restore.ts": {
    "table-appears-before-its-items": {
      trap: "A half-restored table is visible.",
      bug: "The first step of a restore creates the table.",
      ...by(1),
      find: 'step === "begin" ? [marker] : rows',
      replace: "rows",
      also: [
        {
          file: "core/tables/point-in-time/staged-restore.ts",
          find: 'present?.[1] !== (step === "begin" ? undefined : restoreMarker(job, number))',
          replace: 'step === "begin" && present !== undefined',
        },
        { file: "core/tables/point-in-time/staged-restore.ts", find: "[marker, ...restored", replace: "[...restored" },
      ],
    },
  },
});
