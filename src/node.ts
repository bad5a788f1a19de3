/**
 * The main entry point as Node resolves it, through the `node` condition in package.json. It has the exports of
 * `index.ts`, and only `openStore` differs.
 */

export * from "./index.ts";
export { openStore } from "./client/node/open-store.ts";
