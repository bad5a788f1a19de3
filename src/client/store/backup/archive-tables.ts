/** The lazy chunk for the tables in archives. It is loaded only if the cluster or the archive may have some. */

export { readTables } from "./table-export.ts";
export { TableRestore, checkTables } from "./table-restore.ts";
