/** Builds the page into `dist` before the tests run, so that they never test an old build. */

import { fileURLToPath } from "node:url";
import { build } from "vite";

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));

export default async function buildPage(): Promise<void> {
  await build({ root: pathOf("."), configFile: pathOf("../vite.config.ts"), logLevel: "error" });
}
