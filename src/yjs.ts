/**
 * `tabring/yjs`: a Yjs provider. Each change travels by two paths. The store (`client/bindings/yjs/stored-document.ts`)
 * persists it and eventually delivers it to every page. A channel (`client/bindings/yjs/update-channel.ts`) delivers it
 * sooner, if the change fits into a message and the message is not lost.
 */

export { type ProviderOptions, TabringProvider } from "./client/bindings/yjs/provider.ts";
export { DocumentDeletedError, deleteDocument } from "./client/bindings/yjs/deletion.ts";
export type { OrphanedUpdates } from "./client/bindings/yjs/orphans.ts";
export type { ProviderEvents, ProviderStatus } from "./client/bindings/yjs/provider-events.ts";
