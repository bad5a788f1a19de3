/**
 * `tabring/svelte`: live values, the store's status and table queries as reactive objects for Svelte 5. An object is
 * subscribed only while a template or an effect reads it, so it needs no cleanup and starts nothing on a server.
 */

export { reactive, reactiveQuery, reactiveStatus } from "./client/bindings/svelte-views.ts";
