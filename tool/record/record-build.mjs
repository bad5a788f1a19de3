/**
 * `node tool/record/record-build.mjs COMMIT FILE`: bundles the core and the codec of COMMIT into one minified file.
 * Tests run that build in a ring of current nodes (`src/sim/older-builds`). The commit is checked out in a temporary
 * folder.
 *
 * From protocol version 3 on, the bundle also contains the whole store, including tables and `openStore`, so that it
 * can run in clusters of stores and in real tabs. Such a bundle imports the package's dependencies instead of including
 * them. It does include the code that a page loads lazily.
 */

import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { pathIn } from "./checkout-paths.mjs";

const [commit, file] = process.argv.slice(2);
if (commit === undefined || file === undefined) {
  console.error("usage: node tool/record/record-build.mjs COMMIT FILE");
  process.exit(2);
}

const root = fileURLToPath(new URL("../..", import.meta.url));
const folder = join(mkdtempSync(join(tmpdir(), "record-")), "tree");
const git = (...words) => execFileSync("git", ["-C", root, ...words], { encoding: "utf8" }).trim();
const full = git("rev-parse", commit);

const SAME_AT_ALL_COMMITS = `
export { decodeMessage, encodeMessage } from "./src/host/wire/codec.ts";
export { decodeMeta, decodeRecord, encodeMeta, encodeRecord } from "./src/host/wire/record.ts";
export { Handshake } from "./src/host/wire/handshake.ts";
`;
/** Up to commit 9f91115, the core had no subfolders. */
const ONE_FOLDER = `
export { DynamoNode } from "./src/core/node.ts";
export { defaultConfig } from "./src/core/config.ts";
export { LINK_PROTOCOL } from "./src/host/wire/handshake.ts";
`;
const FOLDERS = `
export { DynamoClient, DynamoNode } from "./src/core/dynamo-node.ts";
export { defaultConfig } from "./src/core/dynamo/protocol/config.ts";
export { PROTOCOL as LINK_PROTOCOL } from "./src/core/dynamo/protocol/protocol-versions.ts";
export { MemoryTransport } from "./src/host/driver/memory-transport.ts";
export { TabringStore } from "./src/store.ts";
export { openStore, parseInvite } from "./src/index.ts";
`;
/** From protocol version 4 on, a store can be a guest and can serve the DynamoDB API. */
const GUESTS = `
export { Credentials } from "./src/client/store/access/credentials.ts";
export { Guest } from "./src/client/store/access/guest.ts";
export { engine } from "./src/core/dynamodb/engine.ts";
export { dynamodbConfig } from "./src/dynamodb.ts";
`;
/** From protocol version 5 on, the application workload uses every kind of data in the pages of a recorded build. */
const DATA_KINDS = `
export * as crdt from "./src/crdt.ts";
export { files } from "./src/files.ts";
export { TabringProvider } from "./src/yjs.ts";
export { actors } from "./src/client/bindings/page-actors.ts";
`;

const head = `/**
 * A recorded build: the node as it stood at commit ${full.slice(0, 12)} (${git("show", "-s", "--format=%cs", full)}).
 * It is never changed. To make it again: node tool/record/record-build.mjs ${full.slice(0, 12)} FILE
 */
`;

try {
  git("worktree", "add", "--detach", folder, full);
  const entry = existsSync(join(folder, "src/core/config.ts")) ? ONE_FOLDER : FOLDERS;
  const guests = existsSync(join(folder, pathIn(folder, "src/client/store/access/guest.ts"))) ? GUESTS : "";
  const kinds = existsSync(join(folder, pathIn(folder, "src/sim/stores/application"))) ? DATA_KINDS : "";
  const source = (SAME_AT_ALL_COMMITS + entry + guests + kinds).replace(/src\/[^"]+/g, (path) => pathIn(folder, path));
  writeFileSync(join(folder, "recorded.ts"), source);
  const { outputFiles } = await build({
    absWorkingDir: folder,
    entryPoints: ["recorded.ts"],
    nodePaths: [join(root, "node_modules")],
    bundle: true,
    packages: entry === FOLDERS ? "external" : "bundle",
    write: false,
    format: "esm",
    target: "es2022",
    charset: "utf8",
    legalComments: "none",
    treeShaking: true,
    minify: true,
  });
  writeFileSync(resolve(file), head + outputFiles[0].text);
} finally {
  git("worktree", "remove", "--force", folder);
  rmSync(resolve(folder, ".."), { recursive: true, force: true });
}
