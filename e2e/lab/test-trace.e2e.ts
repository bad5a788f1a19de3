/** Runs a Playwright test that fails on purpose, and opens its attachment in the lab. */

import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { expect } from "@playwright/test";
import type { JSONReport, JSONReportTestResult } from "@playwright/test/reporter";
import { assertAccessible, look, test } from "../support/lab-page.ts";

const PLAYWRIGHT = createRequire(import.meta.url).resolve("@playwright/test/cli");
const PROJECT = fileURLToPath(new URL("../support/failing-test", import.meta.url));

async function runFailingTest(pages: string): Promise<JSONReportTestResult> {
  const args = [PLAYWRIGHT, "test", "-c", PROJECT, "--reporter", "json", "--output", test.info().outputPath("run")];
  const env = { ...process.env, PAGES_URL: pages };
  const report = await new Promise<string>((resolve) =>
    execFile(process.execPath, args, { env }, (_, stdout) => resolve(stdout)),
  );
  return (JSON.parse(report) as JSONReport).suites[0]!.specs[0]!.tests[0]!.results[0]!;
}

test("the lab shows the messages and faults of a failed test, and rejects a damaged trace @long", async ({
  files,
  openPage,
}) => {
  const { error, attachments } = await runFailingTest(files.address);
  expect(error?.message).toContain("toContain");
  const trace = attachments.find(({ name }) => name === "tabring-trace")!.path!;

  const page = await openPage("#/lab/tabs");
  await page.getByRole("link", { name: "open the trace" }).click();
  const input = page.getByTestId("lab-trace-file");
  const buffer = (await readFile(trace)).subarray(0, 10_000);
  await input.setInputFiles({ name: "half.jsonl", mimeType: "application/jsonl", buffer });
  await expect(page.getByRole("alert")).toContainText("half.jsonl: This trace is damaged");
  await expect(page.getByRole("alert")).toHaveAttribute("data-code", "bad-trace");

  await input.setInputFiles(trace);
  await page.getByText("an offline device sees <b>every</b> note").click();
  await expect(page.getByTestId("lab-trace-error")).toContainText('Expected value: "late"');
  await expect(page.getByTestId("lab-omission")).toHaveCount(0);
  const states = () =>
    page.evaluate(() => Object.fromEntries(window.tabringLab!.scene.nodes.map(({ name, state }) => [name, state])));
  expect(await states()).toEqual({ server: "running", ada: "frozen", bob: "running", cy: "down" });
  await expect(page.getByTestId("lab-trace-faults")).toContainText("Ada is frozen and is cut off from Bob");
  await expect(page.getByTestId("lab-key")).toHaveValue("notes/late");
  const disk = (name: string) => page.getByTestId("lab-walk").getByRole("row", { name: new RegExp(`${name} `) });
  await expect(disk("Server")).toContainText("1 version");
  await expect(disk("Bob")).toContainText("none");
  await assertAccessible(page);

  const actions = page.getByTestId("lab-trace-actions");
  await actions.selectOption({ label: (await actions.getByText("Crash cy").textContent())! });
  await expect(page.getByTestId("lab-trace-faults")).toHaveText("No faults at this moment.");
  await expect(disk("Server")).toContainText("none");
  await page.getByTestId("lab-speed").selectOption("5");
  await page.getByTestId("lab-play").click();
  await expect(actions.locator(":checked")).toContainText("The end of the test");
  await expect(page.getByTestId("lab-play")).toHaveText("Play");

  await look(page, "Trace");
  await page.getByTestId("lab-filter").fill("notes/late");
  await expect(page.getByTestId("lab-trace")).toContainText(/Server\s+< Ada: /);
});
