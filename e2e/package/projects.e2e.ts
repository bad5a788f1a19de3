/** Runs the first example in two tabs, once for each way of building it from the installed package, and its command. */

import { execFile } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { promisify } from "node:util";
import { expect } from "@playwright/test";
import { test } from "./fixtures.ts";
import { outside, USER_ENV } from "./folders.ts";

const PROJECTS = {
  tarball: ["vite", "sveltekit", "webpack", "esbuild"],
  plain: ["script-tag", "import-map"],
};

for (const [folder, projects] of Object.entries(PROJECTS))
  test(`with the installed package, two tabs share a value: ${projects.join(", ")}`, async ({ npx, open }) => {
    const { invite } = await npx(outside(folder), "tabring", "--static", "site", "--port", "0");
    for (const project of projects)
      await test.step(project, async () => {
        const address = new URL(`/${project}/`, invite).href;
        const device = await open(project, address);
        const first = device.page;
        await expect(first).toHaveTitle("buy milk");
        const second = await device.newTab();
        await expect(second).toHaveTitle("buy milk");
        await (await device.store(second)).evaluate((store) => store.bucket<string>("notes").put("today", "buy tea"));
        await expect(first).toHaveTitle("buy tea");

        // The archive code is a lazy chunk, and each bundler loads such chunks differently.
        const refusal = await device.evaluate((store) =>
          store.verifyArchive(new Blob(["This text is not an archive."])).catch((error: Error) => error.name),
        );
        expect(refusal).toBe("NotAnArchiveError");
        await device.close();
      });
  });

test("the installed server keeps a value that the installed command writes", async ({ npx }) => {
  const [cwd, data] = [outside("tarball"), mkdtempSync(outside("data-"))];
  await npx(cwd, "tabring", "--static", "site", "--port", "0", "--keep", "--data", data);
  const tabring = (...args: string[]) =>
    promisify(execFile)("npx", ["--no", "--", "tabring", ...args, "--data", data], { cwd, env: USER_ENV });
  await tabring("put", "notes/today", '"buy milk"');
  expect((await tabring("get", "notes/today")).stdout).toContain("buy milk");
});
