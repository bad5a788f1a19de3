/**
 * Records the commit at which each part of the long checks last passed in full, and chooses the commit against which
 * files count as changed. The record is in `test-results`, which git ignores, so it covers only this clone.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const RECENT_COMMITS = 10;

export class CommitHistory {
  readonly #root: string;
  readonly #path: string;

  constructor(root: string) {
    this.#root = root;
    this.#path = join(root, "test-results", "long-checks.json");
  }

  /** The commit that `ref` names, or undefined if there is none. */
  commitOf(ref: string): string | undefined {
    return this.#git("rev-parse", "--verify", "--quiet", "--end-of-options", `${ref}^{commit}`);
  }

  /** The current commit, or undefined if there are uncommitted changes or no repository. */
  cleanCommit(): string | undefined {
    return this.#git("status", "--porcelain") === "" ? this.commitOf("HEAD") : undefined;
  }

  lastPassed(): Record<string, string> {
    return existsSync(this.#path) ? (JSON.parse(readFileSync(this.#path, "utf8")) as Record<string, string>) : {};
  }

  recordPass(part: string, commit: string): void {
    mkdirSync(dirname(this.#path), { recursive: true });
    writeFileSync(this.#path, JSON.stringify({ ...this.lastPassed(), [part]: commit }));
  }

  /**
   * The commit at which the current work began: where it left the main or the upstream branch, or else where the
   * mutants last passed, or else a few commits ago. Undefined outside of a repository.
   */
  baseOfChanges(): string | undefined {
    const head = this.commitOf("HEAD");
    const forks = ["main", "origin/main", "@{upstream}"].map((branch) => this.#git("merge-base", "HEAD", branch));
    const passed = this.lastPassed()["mutants"];
    return (
      forks.find((commit) => commit !== undefined && commit !== head) ??
      (passed === undefined ? undefined : this.commitOf(passed)) ??
      this.#git("rev-list", "--first-parent", `--max-count=${RECENT_COMMITS + 1}`, "HEAD")
        ?.split("\n")
        .at(-1)
    );
  }

  /** The output of git, or undefined if git failed or is not installed. */
  #git(...args: string[]): string | undefined {
    // A git hook sets variables that would point git at another repository than `root`.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("GIT_")));
    const { status, stdout } = spawnSync("git", args, { cwd: this.#root, env, encoding: "utf8" });
    return status === 0 ? stdout.trim() : undefined;
  }
}
