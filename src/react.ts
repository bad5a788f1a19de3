/** `tabring/react`: a provider that opens a store, and hooks for rendering its data. Supports React 18 and 19. */

"use client";

export { type TabringProviderProps, TabringProvider } from "./client/react/provider.ts";
export { useBucket, useList, useLive, useLiveQuery, useStatus, useStore, useValue } from "./client/react/hooks.ts";
export type { Edit } from "./client/bindings/edited-value.ts";
