import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

// A seed replaces globals, so it runs in a process that no other test shares.
test.for([
  ["a Yjs edit of a browser that is away does not hold up the drain of another", "196"],
  ["the last write waits for a restored server to join", "209"],
] as const)("%s", ([, seed]) => {
  const command = [
    "--import",
    "tsx",
    "src/sim/run.ts",
    "--seed",
    seed,
    "--workload",
    "application,forgetting",
    "--all",
  ];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { encoding: "utf8" });
  expect({ status, output: status === 0 ? "" : stdout + stderr }).toEqual({ status: 0, output: "" });
});
