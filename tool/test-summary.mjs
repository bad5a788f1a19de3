/** The end of a test command's output: what failed, what the run cost, and which files cost too much. */

import { readFileSync } from "node:fs";
import { cpus } from "node:os";

/** Linux reports times in ticks of this length on every architecture that Node supports. */
const TICK_MS = 10;

const machineCpuMs = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
const machineCpuMsAtStart = machineCpuMs();

/** The CPU time of this process and of the descendants that were waited for: fields 14 to 17 in proc_pid_stat(5). */
function commandCpuMs() {
  const fromThirdField = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ");
  return fromThirdField.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks) * TICK_MS, 0);
}

function formatted(ms) {
  const seconds = Math.round(ms / 1_000);
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}

/**
 * Neither figure is enough alone. Chromium does not wait for all of its processes, so the command's own time omits
 * some, and the machine's time includes unrelated programs.
 */
function cpuTime() {
  const machine = `${formatted(machineCpuMs() - machineCpuMsAtStart)} on the whole machine`;
  return process.platform === "linux" ? `${formatted(commandCpuMs())} (${machine})` : machine;
}

const listed = (heading, lines) => (lines.length === 0 ? [] : [heading, ...lines.map((line) => `  ${line}`)]);

/**
 * Returns the summary of the steps' results, and the exit code, which is 1 if a test failed or none passed. A file over
 * its budget fails nothing, because times depend on the machine.
 */
export function summarize(results, remarks) {
  const overBudget = results
    .flatMap(({ files = [] }) => files)
    .filter(({ ms, budgetMs = Infinity }) => ms > budgetMs)
    .sort((a, b) => b.ms - a.ms)
    .map(({ path, ms, budgetMs }) => `${path}: ${(ms / 1_000).toFixed(1)} s of ${budgetMs / 1_000} s`);
  // A CI system may keep only the end of a long log, so the failures are repeated here.
  const failures = results
    .filter(({ failed }) => failed > 0)
    .flatMap(({ line, failures: tests = [] }) => [line, ...tests.map((test) => `  ${test}`)]);
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  const failed = results.reduce((sum, result) => sum + result.failed, 0);
  const lines = [
    ...listed("Test files over their budget (see docs/testing.md#budgets):", overBudget),
    ...listed("Failures:", failures),
    ...remarks,
    `Wall time: ${formatted(process.uptime() * 1_000)}. CPU time: ${cpuTime()}.`,
    ...(passed + failed === 0 ? ["Nothing was checked, so this run does not count as passed."] : []),
    `${passed} passed, ${failed} failed`,
  ];
  return { text: lines.join("\n"), exitCode: failed === 0 && passed > 0 ? 0 : 1 };
}

/** Prints the summary and sets the exit code. */
export function printSummary(results, remarks) {
  const { text, exitCode } = summarize(results, remarks);
  console.log(`\n${text}`);
  process.exitCode = exitCode;
}
