/** `tabring/files` in a Node script, against a real server. */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { files } from "../../src/files.ts";
import { blobOf, printOf } from "../../src/client/files/testing/file-world.ts";
import { openStore } from "../../src/node.ts";
import { world } from "../support/server-world.ts";

const SCRIPT = `
  import { files } from "./src/files.ts";
  import { openStore } from "./src/node.ts";
  const store = await openStore(JSON.parse(process.env.INVITE));
  const photos = files(store, "photos");
  await photos.put("copy", await photos.get("original"));
  await photos.delete("original");
  await store.close();`;

test("a script copies a file, and exits although its collector had work left", async ({ onTestFinished }) => {
  const { invite } = await (await world(onTestFinished)).server("one");
  const store = await openStore(invite);
  onTestFinished(() => store.close());
  const [photos, blob] = [files(store, "photos"), blobOf(600_000)];
  await photos.put("original", blob);
  await promisify(execFile)(process.execPath, ["--import", "tsx", "--input-type=module", "--eval", SCRIPT], {
    cwd: fileURLToPath(new URL("../..", import.meta.url)),
    env: { ...process.env, INVITE: JSON.stringify(invite) },
    timeout: 100_000,
  });
  expect(await photos.list()).toMatchObject([{ name: "copy", type: "image/png" }]);
  expect(await printOf(await photos.get("copy"))).toBe(await printOf(blob));
});
