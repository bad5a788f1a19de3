/**
 * `tabring/tanstack-db`: a bucket as a collection of TanStack DB, which provides live filters, sorting, joins and
 * totals. See `docs/queries.md`.
 *
 * Only types are imported from `@tanstack/db`. Its framework packages each pin one version of it, and loading a second
 * copy throws.
 */

export {
  type RowSchema,
  type TabringCollectionConfig,
  type TabringCollectionOptions,
  type TabringCollectionUtils,
  tabringCollectionOptions,
} from "./client/bindings/tanstack/collection-options.ts";
export type { RefusedRow } from "./client/bindings/tanstack/refused-rows.ts";
export type { RowState } from "./client/bindings/tanstack/rows.ts";
export type { TabringCollectionStatus } from "./client/bindings/tanstack/collection-sync.ts";
