/** The public types: the `Store`, and the arguments and results of its calls. */

export type * from "./api/access.ts";
export type * from "./api/backups.ts";
export type * from "./api/bucket-listing.ts";
export type * from "./api/buckets.ts";
export type * from "./api/bulk.ts";
export type * from "./api/channels.ts";
export type * from "./api/events.ts";
export type * from "./api/faults.ts";
export type * from "./api/inspector.ts";
export type * from "./api/json-files.ts";
export type * from "./api/known-clusters.ts";
export type * from "./api/live.ts";
export type * from "./api/membership.ts";
export type * from "./api/open-store-options.ts";
export type * from "./api/requests.ts";
export type * from "./api/schemas.ts";
export type * from "./api/set-aside.ts";
export type * from "./api/statistics.ts";
export type * from "./api/status.ts";
export type * from "./api/store.ts";
export type * from "./api/table-history.ts";
export type * from "./api/tables.ts";
