/** The lazy chunk for archives. Their format is defined in `host/wire/archive.ts`. */

export { exportArchive } from "./archive-export.ts";
export { verdictOf } from "./archive-gaps.ts";
export { restoreArchive } from "./archive-restore.ts";
export { verifyArchive } from "./archive-source.ts";
