/** The lazy chunk for the tables in archives. It is loaded only if a cluster may have tables, or an archive has some. */

export { readTables } from "./table-export.ts";
export { TableRestore, checkTables } from "./table-restore.ts";
