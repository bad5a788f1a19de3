/**
 * `tabring/files`: Blobs of up to 100 MiB, stored in verified chunks. `client/files/formats.ts` describes what is
 * stored.
 */

export { files } from "./client/files/open-files.ts";
export type * from "./client/files/file-api.ts";
export * from "./client/files/file-errors.ts";
