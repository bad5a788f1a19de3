/** Checks the files that no test can run: the Dockerfiles and the workflows. */

import { readFileSync, readdirSync } from "node:fs";
import { expect, test } from "vitest";

const root = new URL("../../", import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, root), "utf8");

test.each(["deploy/Dockerfile", "starter/Dockerfile"])(
  "%s has the manual's Node, and prunes optional peers",
  (path) => {
    const [, recommended] = /server needs Node (\d+)/.exec(textOf("docs/deployment.md")) ?? [];
    const text = textOf(path);
    expect(text.match(/(?<=^FROM node:)\d+/gm)).toEqual([recommended, recommended]);
    expect(text).toMatch(/^RUN .*npm pkg delete devDependencies && npm prune --legacy-peer-deps$/m);
  },
);

test("no workflow uses a release of an action that runs on Node 20", () => {
  const lastOnNode20 = /(checkout|setup-node|deploy-pages)@v[1-4]\b|upload-artifact@v[1-5]\b|setup-terraform@v[1-3]\b/g;
  const names = readdirSync(new URL(".github/workflows", root));
  expect(names.flatMap((name) => textOf(`.github/workflows/${name}`).match(lastOnNode20) ?? [])).toEqual([]);
});
