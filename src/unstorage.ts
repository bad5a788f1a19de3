/** `tabring/unstorage`: a driver that stores unstorage's items in a bucket, as the strings that unstorage produces. */

export { type UnstorageOptions, tabring as default } from "./client/bindings/unstorage-driver.ts";
