/**
 * The starter as three processes behind nginx, under faults. At full size every server gets every fault; otherwise the
 * busiest is frozen, and the first is killed and replaced. The pauses depend on the machine, so they are only printed.
 */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@playwright/test";
import { judge } from "../../src/sim/stores/edits/judge.ts";
import { storyOf } from "../../src/sim/stores/edits/story.ts";
import { SERVERS, StarterCluster } from "../support/edits-page/starter-cluster.ts";
import { StarterUsers } from "../support/edits-page/starter-users.ts";
import { FULL } from "../support/full.ts";
import { findProxy } from "../support/proxy-programs.ts";
import { outside } from "./folders.ts";

const FAULTS = FULL
  ? ["killed", "frozen", "restarted", "replaced"].flatMap((fault) => SERVERS.map((n) => ({ fault, n })))
  : [
      { fault: "frozen", n: undefined },
      { fault: "replaced", n: 0 },
    ];

async function strike(cluster: StarterCluster, users: StarterUsers, fault: string, n: number): Promise<void> {
  const server = cluster.servers[n]!;
  if (fault === "frozen") server.process.kill("SIGSTOP");
  else await server.ended(fault === "restarted" ? "SIGTERM" : "SIGKILL");
  await cluster.missed(n);
  await users.served();
  if (fault === "frozen") server.process.kill("SIGCONT");
  else await (fault === "replaced" ? cluster.replace(n) : cluster.start(n));
  await cluster.healed();
  await users.served();
}

function longestPause(times: readonly number[], since: number): string {
  const pauses = times.map((at, i) => (at > since ? at - (times[i - 1] ?? since) : 0));
  return `${(Math.max(...pauses) / 1_000).toFixed(1)} s`;
}

const nginx = findProxy("nginx");
if (nginx === undefined) console.warn("nginx is not installed, so the steps of docs/servers.md were not run.");
else
  test("users sign in and lose no edit while one of three servers fails @long", async ({ browser }) => {
    test.setTimeout(FULL ? 1_200_000 : 400_000);
    const folder = await mkdtemp(join(tmpdir(), "tabring-starter-"));
    const cluster = new StarterCluster(outside("starter"), folder);
    let users: StarterUsers | undefined;
    try {
      await cluster.setUp(nginx);
      users = new StarterUsers(browser, cluster.address);
      await users.start();
      await users.served();
      for (const { fault, n = await cluster.busiest() } of FAULTS) {
        const since = Date.now();
        await strike(cluster, users, fault, n);
        const pauses = [...users.successes].map(([name, times]) => `${name} ${longestPause(times, since)}`);
        console.log(
          `server ${n} ${fault}, healed after ${Date.now() - since} ms. Longest pauses: ${pauses.join(", ")}`,
        );
      }
      const log = await users.finish(cluster.invite);
      await writeFile(test.info().outputPath("edit-log.json"), JSON.stringify(log));
      const { totals, findings } = judge(log);
      console.log(totals, `${users.successes.get("sign-ins")!.length} sign-ins; failed:`, users.failedSignIns);
      if (findings.length > 0) console.log(storyOf(log, findings[0]!).join("\n"));
      expect(findings.map(({ rule, message }) => `${rule}: ${message}`)).toEqual([]);
      expect(totals.shown).toBeGreaterThan(log.finals.length);
      expect(log.refusals).toEqual([]);
      // A request may die with its server, but no server may deny an account or a session.
      expect(users.failedSignIns.filter((failure) => failure.includes("status 4"))).toEqual([]);
      expect([...users.dialled]).toEqual([`${cluster.address.replace("http", "ws")}signal`]);
    } finally {
      await cluster.close();
      await users?.close();
      await writeFile(test.info().outputPath("notices.txt"), cluster.servers.map(({ errors }) => errors).join("\n"));
      await rm(folder, { recursive: true, force: true, maxRetries: 5 });
    }
  });
