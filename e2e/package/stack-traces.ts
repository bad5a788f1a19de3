/** Checks that the source maps of the package turn stack traces back into TypeScript files and lines. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, USER_ENV } from "./folders.ts";

/** A stack frame: the function's original name, its source file, and the code that its line and column point to. */
type Frame = readonly [name: string | undefined, file: string, code: string];

interface Trace {
  readonly title: string;
  /** A module that fails with an uncaught error. */
  readonly program: string;
  /** The innermost frames of that error. */
  readonly frames: readonly Frame[];
}

const INVALID_LINK: readonly Frame[] = [
  ["parseArgument", "src/host/driver/arguments.ts", "new InvalidArgumentError("],
  ["parseInvite", "src/client/open/invite.ts", "parseArgument"],
];

/** Node restores a minified function's name only if its caller is in the same file, so names are not compared. */
const INVALID_LINK_MINIFIED = INVALID_LINK.map(([, file, code]): Frame => [undefined, file, code]);

export const MODULE_TRACES: readonly Trace[] = [
  {
    title: "a module",
    program: 'import { parseInvite } from "tabring"; parseInvite(5);',
    frames: INVALID_LINK,
  },
  {
    title: "a lazy chunk",
    program: `
      import { testCluster } from "tabring/testing";
      const { stores } = await testCluster(1);
      await stores[0].verifyArchive(new Blob(["This text is not an archive."]));`,
    frames: [
      ["ArchiveReader.push", "src/host/wire/archive.ts", "new NotAnArchiveError()"],
      ["piecesOf", "src/client/store/backup/archive-source.ts", "push(bytes)"],
    ],
  },
];

export const BUNDLE_TRACES: readonly Trace[] = [
  {
    title: "tabring.min.js",
    program: 'import { parseInvite } from "tabring/tabring.min.js"; parseInvite(5);',
    frames: INVALID_LINK_MINIFIED,
  },
  {
    title: "the bundles for an import map",
    program: `
      import { parseInvite } from "./node_modules/tabring/dist/browser/index.js";
      parseInvite(5);`,
    frames: INVALID_LINK_MINIFIED,
  },
];

const FRAME = /^ +at (?:async )?(.+) \((.+[\\/]dist[\\/]sources[\\/](.+)):(\d+):(\d+)\)$/gm;

/** In the folder `cwd`, the name "tabring" must resolve to a build with source maps. */
export function assertTrace(cwd: string, { program, frames: expected }: Trace): void {
  const args = ["--enable-source-maps", "--input-type=module", "--eval", program];
  const output = spawnSync(process.execPath, args, { cwd, env: USER_ENV, encoding: "utf8" }).stderr;
  const frames = [...output.matchAll(FRAME)].slice(0, expected.length).map(([, name, copy, file, line, column], i) => {
    const source = readFileSync(join(ROOT, file!), "utf8");
    assert.equal(readFileSync(copy!, "utf8"), source, `The package's copy of ${file} differs from the original.`);
    const code = source.split("\n")[Number(line) - 1]?.slice(Number(column) - 1);
    const [expectedName, , expectedCode] = expected[i]!;
    return [expectedName && name, file!.replaceAll("\\", "/"), code?.slice(0, expectedCode.length)];
  });
  assert.deepEqual(frames, expected, `Expected the frames ${JSON.stringify(expected)} in:\n${output}`);
}
