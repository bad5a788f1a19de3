/** The paths of all test files, for `npm run paper` and its test. */

import { readdirSync } from "node:fs";
import { join, sep } from "node:path";

export function testFilesIn(root: string): string[] {
  return ["src", "app", "e2e", "signaling", "cli", "playwright", "bench", "tool"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((path) => /\.(test|e2e)\.ts$/.test(path))
      .map((path) => `${folder}/${path.split(sep).join("/")}`),
  );
}
