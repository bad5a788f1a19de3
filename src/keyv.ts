/** `tabring/keyv`: an adapter that stores the entries of Keyv 5 or 6 in a bucket. */

export { type KeyvOptions, keyvTabring } from "./client/bindings/keyv-adapter.ts";
