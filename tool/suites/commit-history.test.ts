import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CommitHistory } from "./commit-history.ts";

const SETTINGS = ["user.name=Test", "user.email=test@example.org", "commit.gpgsign=false", "core.hooksPath=none"];

/** Creates a repository whose main branch has `count` commits. */
function repository(count: number) {
  const cwd = mkdtempSync(join(tmpdir(), "tabring-history-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const options = { cwd, env: { PATH: process.env["PATH"] }, encoding: "utf8" } as const;
  const git = (...args: string[]): string =>
    execFileSync("git", [...SETTINGS.flatMap((setting) => ["-c", setting]), ...args], options).trim();
  const commit = (): string => {
    git("commit", "--quiet", "--allow-empty", "--message=change");
    return git("rev-parse", "HEAD");
  };
  git("init", "--quiet", "--initial-branch=main");
  return { cwd, git, commit, commits: Array.from({ length: count }, commit), history: new CommitHistory(cwd) };
}

test("on a branch, changes count from where it left the main branch", () => {
  const { git, commit, commits, history } = repository(3);
  history.recordPass("mutants", commits[0]!);
  git("switch", "--quiet", "--create", "topic", commits[1]!);
  git("commit", "--quiet", "--allow-empty", "--message=topic");
  commit();
  expect(history.baseOfChanges()).toBe(commits[1]);
});

test("on the main branch, changes count from the last pass of the mutants, or else from ten commits ago", () => {
  const { commits, history } = repository(13);
  expect(history.baseOfChanges()).toBe(commits[2]);
  history.recordPass("mutants", commits[7]!);
  history.recordPass("seeds", commits[9]!);
  expect(history.baseOfChanges()).toBe(commits[7]);
});

test("if the recorded commit no longer exists and the history is short, changes count from the first commit", () => {
  const { commits, history } = repository(2);
  history.recordPass("mutants", "1".repeat(40));
  expect(history.baseOfChanges()).toBe(commits[0]);
});

test("a tree with uncommitted changes has no clean commit", () => {
  const { cwd, commits, history } = repository(1);
  expect(history.cleanCommit()).toBe(commits[0]);
  writeFileSync(join(cwd, "new.ts"), "");
  expect(history.cleanCommit()).toBeUndefined();
});
