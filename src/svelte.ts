/**
 * `tabring/svelte`: live values, the store's status, table queries and the store of the page's link, as reactive
 * objects for Svelte 5. An object is subscribed only while a template or an effect reads it, so it needs no cleanup and
 * starts nothing on a server.
 */

export { reactive, reactiveQuery, reactiveStatus } from "./client/bindings/svelte-views.ts";
export { type LinkedStore, linkedStore } from "./client/svelte/linked-store.ts";
