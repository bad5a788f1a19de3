/**
 * By default, tests tagged `@full` run at a reduced size. `npm run test:long -- full` and `npm run e2e:classroom` run
 * them at full size, such as a class of thirty phones. Only they run the tests tagged `@long`.
 */

export const FULL = process.env["TABRING_FULL"] === "1" || process.env["npm_lifecycle_event"] === "e2e:classroom";
