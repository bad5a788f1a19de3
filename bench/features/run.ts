/** `npm run bench:features`: times each feature at two sizes, beside a baseline. `README.md` has the method. */

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, loadavg } from "node:os";
import { join, resolve } from "node:path";
import { CommandLine, FLAG, TEXT } from "../command-line.ts";
import { HERE, ROOT, installLibraries, versionOf } from "../compare/libraries.ts";
import { FILES, withSection } from "../docs-page.ts";
import { Scope } from "../scope.ts";
import { Tabs } from "../tabs.ts";
import { CASES, nameOf } from "./cases.ts";
import { measure } from "./measure.ts";
import { tableOf } from "./report.ts";
import { buildSite } from "./site.ts";

const USAGE = `npm run bench:features -- [options]
  --only A,B       the cases whose names contain A or B
  --checkout PATH  measures the package that another checkout has built
  --rounds N       reports the medians of N rounds; 1 by default
  --profile        builds the pages from the sources, and prints where Tabring's tabs spend their time
  --write          updates bench/results.md; not with --only, --checkout or --profile
Cases:\n${CASES.map((each) => `  ${nameOf(each)}`).join("\n")}`;

const cli = new CommandLine(USAGE);
const given = cli.parse({ only: TEXT, checkout: TEXT, rounds: TEXT, profile: FLAG, write: FLAG });
const [checkout, rounds, isProfiled] = [resolve(given.checkout ?? ROOT), cli.rounds(given.rounds, 1), !!given.profile];
const chosen = (given.only ?? "")
  .toLowerCase()
  .split(",")
  .map((part) => ({
    part,
    cases: CASES.filter((each) => nameOf(each).toLowerCase().includes(part)),
  }));
for (const { part, cases } of chosen) if (cases.length === 0) cli.refuse(`No case has "${part}" in its name.`);
if (given.write && (given.only !== undefined || given.checkout !== undefined || isProfiled))
  cli.refuse("The published table has all cases of this checkout's package.");
if (given.checkout === undefined && !isProfiled)
  execFileSync("npm", ["run", "--silent", "prepare"], { cwd: ROOT, stdio: ["ignore", 2, 2] });
if (!existsSync(join(checkout, "dist/src/index.js"))) cli.refuse(`${checkout} has no built package. Run npm ci there.`);
if (!existsSync(join(HERE, "node_modules/y-webrtc"))) installLibraries();

const scope = new Scope();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void scope.close().then(() => process.exit(1)));
try {
  const [startedAt, load] = [performance.now(), loadavg()[0]!];
  const tabs = new Tabs(scope, await scope.folder("site"));
  await buildSite(tabs.builtFolder, checkout, isProfiled);
  const cases = [...new Set(chosen.flatMap((each) => each.cases))];
  const rows = await measure({ scope, checkout, tabs, isProfiled }, cases, rounds);
  const conditions = [
    new Date().toISOString().slice(0, 10),
    `${availableParallelism()} cores of ${cpus()[0]?.model}`,
    `load average ${load.toFixed(1)} before the run`,
    ...(tabs.browserVersion === undefined ? [] : [`Chromium ${tabs.browserVersion}`]),
    `y-webrtc ${versionOf({ npm: "y-webrtc" })}`,
    `${((performance.now() - startedAt) / 60_000).toFixed(1)} minutes in all`,
  ];
  const report = `${tableOf(rows)}\n\n- ${conditions.join(", ")}`;
  console.log(report);
  if (given.write) writeFileSync(FILES.results, withSection(readFileSync(FILES.results, "utf8"), "Features", report));
  if (rows.some(({ ours, theirs }) => [...ours, ...theirs].some((one) => typeof one === "string")))
    process.exitCode = 1;
} finally {
  await scope.close();
}
