/** Tests tagged `@full` are small in `npm test`. `npm run e2e:classroom` runs them at the size of a real class. */

export const FULL = process.env["TABRING_FULL"] === "1" || process.env["npm_lifecycle_event"] === "e2e:classroom";
