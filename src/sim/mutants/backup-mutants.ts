/** Deliberate bugs in the export and restore of tables, and in the typed items that a recovery leaves behind. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;

export const backupMutants = mutantsIn<Mutant>({
  "core/tables/serving/export-snapshots.ts": {
    "export-reads-current-rows": {
      trap: "An archive has half of a transfer between two tables.",
      bug: "Each page of an export comes from the current rows.",
      ...by("export-is-one-moment"),
      find: "const { rows } = snapshot;",
      replace: "const rows = committed.all();",
    },
  },
  "core/tables/serving/requests.ts": {
    "export-founds-a-group": {
      trap: "A nightly backup gives a cluster without tables a Raft group.",
      bug: "An export bootstraps the group like any other request.",
      ...by("export-is-one-moment"),
      find: "readsAllTables && replica.group === 0 && bootstrap.knowsOfNoGroup",
      replace: "false",
    },
  },
  "core/tables/plain/restoring.ts": {
    "restore-overwrites-newer-items": {
      trap: "A restore undoes an acknowledged write without being told to.",
      bug: "A restore always replaces items that differ.",
      ...by("export-is-one-moment"),
      find: "!request.replaces",
      replace: "false",
    },
  },
  "core/tables/recovery/left-behind.ts": {
    "typed-item-not-left-behind": {
      trap: "An acknowledged write vanishes without being listed as left behind.",
      bug: "Only the items of plain tables count as an application's.",
      ...by("typed-item-left-behind"),
      find: " || table.startsWith(TYPED);",
      replace: ";",
    },
  },
});
