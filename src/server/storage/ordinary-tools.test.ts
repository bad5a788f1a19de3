import { execFileSync } from "node:child_process";
import { test } from "vitest";
import { project } from "../testing/vite-project.ts";

const GIT = "git -c user.name=Test -c user.email=test@example.org -c core.autocrlf=true -c core.safecrlf=false";

test.each([
  ["git stash --all and pop", ".tabring", `${GIT} stash --all && test ! -e .tabring/tabring.db && ${GIT} stash pop`],
  ["git add -f and a clone", "copy/.tabring", `${GIT} add -f .tabring && ${GIT} commit -m b && ${GIT} clone . copy`],
  ["tar --exclude-vcs", "copy/.tabring", "mkdir copy && tar --exclude-vcs -cf - .tabring | tar -xf - -C copy"],
  ["cp -r FOLDER/*", "copy", "mkdir copy && cp -r .tabring/* copy"],
  ["a copy without *.log", "copy/.tabring", "mkdir copy && tar --exclude '*.log' -cf - .tabring | tar -xf - -C copy"],
])("a data folder in a project is whole after %s", async (_, copy, command) => {
  const { root, create, expectData } = await project();
  const { secret } = await create(".tabring");
  // A hook that runs the tests sets variables that would lead Git to the hook's own repository.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("GIT_")));
  const script = `${GIT} init && ${GIT} commit --allow-empty -m a && ${command}`;
  execFileSync("sh", ["-c", script], { cwd: root, env: { ...env, GIT_CONFIG_GLOBAL: "/dev/null" }, stdio: "pipe" });
  await expectData(copy, secret);
});
