/**
 * Adds the installed programs and the built examples to the fixture of `tabring/playwright`. A test fails if any of its
 * pages has an uncaught error.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, mergeTests, test as base } from "@playwright/test";
import { type Device, test as withTabring } from "../../playwright/index.ts";
import { chromiumLaunch } from "../support/browser.ts";
import { PLAIN_HTTP_FLAGS, overPlainHttp } from "../support/plain-http.ts";
import { outside, USER_ENV } from "./folders.ts";

interface Program {
  /** The first invite link that the program printed. */
  readonly invite: string;
}

const withPrograms = base.extend<{
  /** Runs an installed program, or `process.execPath`, until the test ends. */
  npx: (folder: string, ...args: string[]) => Promise<Program>;
}>({
  npx: async ({}, use) => {
    const stops: (() => Promise<void>)[] = [];
    await use(async (cwd, ...args) => {
      // npx starts the program through a shell, so the signal must go to the whole process group.
      const [command, ...rest] = args[0] === process.execPath ? args : ["npx", "--no", "--", ...args];
      const child = spawn(command!, rest, { cwd, env: USER_ENV, detached: true });
      let running = true;
      const interrupt = (): void => void (running && process.kill(-child.pid!, "SIGINT"));
      process.once("exit", interrupt);
      const closed = once(child, "close").then(() => {
        running = false;
        process.off("exit", interrupt);
      });
      stops.push(() => (interrupt(), closed));
      let output = "";
      return new Promise((resolve, reject) => {
        for (const stream of [child.stdout, child.stderr])
          stream.setEncoding("utf8").on("data", (text: string) => {
            const invite = /(http\S+secret=\S+)\s/.exec((output += text))?.[1];
            if (invite !== undefined) resolve({ invite });
          });
        closed.then(() => reject(new Error(`npx ${args.join(" ")} exited with this output:\n${output}`)), reject);
      });
    });
    for (const stop of stops) await stop();
  },
});

const launch = chromiumLaunch();
/** A function, because the folder exists only once `run.ts` has run. */
export const ofExamples = () =>
  ({ staticFolder: outside("tarball", "site/examples"), capacity: 1, timeoutMs: 60_000 }) as const;

export const test = mergeTests(withPrograms, withTabring).extend<{
  /**
   * Creates a device and waits for its store. `link` is absolute, or the folder of an example, such as "todo/". The
   * device "phone" uses plain HTTP.
   */
  open: (name: string, link: string) => Promise<Device>;
}>({
  launchOptions: [{ ...launch, args: [...launch.args!, ...PLAIN_HTTP_FLAGS] }, { scope: "worker" }],
  tabringOptions: ({}, use) => use(ofExamples()),

  tabring: async ({ tabring }, use) => {
    await use(tabring);
    expect(tabring.devices.flatMap(({ errors }) => errors)).toEqual([]);
  },

  open: async ({ tabring }, use) => {
    await use(async (name, given) => {
      const isPhone = name === "phone";
      const link = URL.canParse(given) ? given : tabring.link.replace("/#", `/${given}#`);
      const context = { viewport: { width: isPhone ? 390 : 640, height: 800 } };
      const device = await tabring.device(name, { link: isPhone ? overPlainHttp(link) : link, context });
      expect(await device.evaluate(() => isSecureContext)).toBe(!isPhone);
      return device;
    });
  },
});

/** Waits until the device is online and counts `members` members that keep data, on a server of any kind. */
export async function expectOnline(device: Device, members: number): Promise<void> {
  await expect
    .poll(() => device.evaluate(({ status }) => status), { intervals: [100] })
    .toMatchObject({ state: "online", members });
}
