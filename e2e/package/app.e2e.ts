/** Runs the tutorial and the SvelteKit recipe with the installed package: in Vite, in production and in Playwright. */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Page, chromium, expect, test } from "@playwright/test";
import { assertFoldersSupported } from "../../tool/browsers/check.ts";
import { CHROMIUM_PATH, chromiumLaunch } from "../support/browser.ts";
import { outside, ROOT, USER_ENV } from "./folders.ts";

const tool = (script: string): string => outside("tarball", "node_modules", script);
const VITE = "vite/bin/vite.js";
const RECIPE = "e2e/package/recipes/sveltekit";

function projectFrom(source: string) {
  const cwd = mkdtempSync(outside("tarball", "app-"));
  writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
  cpSync(join(ROOT, source), cwd, { recursive: true });
  const env = {
    // Playwright marks its workers with these variables.
    ...Object.fromEntries(Object.entries(USER_ENV).filter(([name]) => !/^(PW_|TEST_)/.test(name))),
    [CHROMIUM_PATH]: chromiumLaunch().executablePath ?? chromium.executablePath(),
  };
  return {
    cwd,
    run(script: string, ...args: string[]): void {
      const result = spawnSync(process.execPath, [tool(script), ...args], { cwd, env, encoding: "utf8" });
      expect(result.status, result.stdout + result.stderr).toBe(0);
    },
    async serve(args: string[], variables = {}) {
      const child = spawn(process.execPath, args, { cwd, env: { ...env, ...variables } });
      const closed = once(child, "close");
      let output = "";
      const address = await new Promise<string>((resolve, reject) => {
        for (const stream of [child.stdout, child.stderr])
          stream.setEncoding("utf8").on("data", (text: string) => {
            const found = /http:\/\/localhost:\d+\//.exec((output += text));
            if (found) resolve(found[0]);
          });
        closed.then(() => reject(new Error(`The server exited with this output:\n${output}`)), reject);
      });
      const stop = async (): Promise<void> => {
        child.kill("SIGTERM");
        await closed;
      };
      return { address, [Symbol.asyncDispose]: stop };
    },
    edit(path: string, before: string, after: string): void {
      writeFileSync(join(cwd, "edit"), readFileSync(join(cwd, path), "utf8").replace(before, after));
      renameSync(join(cwd, "edit"), join(cwd, path));
    },
  };
}

const press = (page: Page, name: string) => page.getByRole("button", { name }).click();

async function addTea(page: Page): Promise<void> {
  await page.getByLabel("Note").fill("Tea");
  await press(page, "Add");
  await expect(page.locator("li")).toContainText(["Tea"]);
}

/** Signing out deletes the browser's copy, so the note must come back from the server. */
async function visitTwice(page: Page, address: string): Promise<void> {
  const signIn = async (user: string) => {
    await page.goto(`${address}notes`);
    await page.waitForURL(address);
    await page.getByLabel("Name").fill(user);
    await press(page, "Sign in");
  };
  await signIn("ada");
  await addTea(page);
  await Promise.all([page.waitForResponse("**/sign-out"), press(page, "Sign out")]);
  await signIn("bob");
  await expect(page.locator("li")).toHaveText(["Tea"]);
}

test("in Vite, the tutorial keeps its session and its notes when the page and the server are edited", async ({
  page,
}) => {
  const project = projectFrom("e2e/support/tutorial");
  await using vite = await project.serve([tool(VITE), "--port", "0"]);
  await page.goto(vite.address);
  await page.getByLabel("Name").fill("ada");
  await page.getByLabel("Password").fill("engine");
  await press(page, "Sign in");
  await press(page, "Join lobby");
  await addTea(page);
  project.edit("main.ts", '"Delete"', '"Remove"');
  await expect(page.locator("li")).toHaveText(["ada: Tea Edit Remove"]);
  await expect(page.locator("#status")).toHaveText("Online.");
  await expect(page.locator("#saved")).toHaveText("Saved.");
  const reloaded = page.waitForEvent("load");
  project.edit("app.ts", "writer.isUser(", "!writer.isUser(");
  await reloaded;
  await press(page, "Remove");
  await expect(page.getByRole("alert")).toHaveText("This is not your note.");
});

test("in Vite, SvelteKit's routes issue grants and end the session", async ({ page }) => {
  const project = projectFrom(RECIPE);
  await using vite = await project.serve([tool(VITE), "--port", "0"]);
  await visitTwice(page, vite.address);
});

test("SvelteKit's build runs in production, and passes its own Playwright test", async ({ page }) => {
  const project = projectFrom(RECIPE);
  project.run(VITE, "build");
  // SvelteKit's serializer tests for this method.
  assertFoldersSupported([join(project.cwd, "build/client")], [".toBase64()"]);
  project.run("@playwright/test/cli.js", "test", "--timeout=120000");
  const behindProxy = { HOST: "127.0.0.1", PORT: "0", DATA_FOLDER: "", PROTOCOL_HEADER: "x-forwarded-proto" };
  await using server = await project.serve(["--import", "tsx", "server.ts"], behindProxy);
  await page.setExtraHTTPHeaders({ "x-forwarded-proto": "http" });
  await visitTwice(page, server.address);
});
