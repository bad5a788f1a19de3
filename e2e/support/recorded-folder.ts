/** Starts the current server on a copy of a data folder that `tool/record/record-server.mjs` has recorded. */

import { cp, mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished } from "vitest";
import type { ServerOptions } from "../../src/server/server-options.ts";
import { startServer } from "../../src/server/store-server.ts";
import { resumeWallClockAfter } from "../../src/client/testing/recorded-contents.ts";

/** Version 3 has only the strings, version 4 ends before `stream`, and version 5 before the guest `later`. */
interface Facts extends Record<"node" | "cluster" | "secret" | "cursor", string> {
  readonly grants: Record<"valid" | "revokedLink" | "revokedUser" | "closedLink", string>;
  readonly moments: readonly number[];
  readonly closedAt?: number;
  readonly stream: Record<"StreamArn" | "ShardId" | "SequenceNumber" | "NextShardIterator", string>;
  readonly user: { readonly grant: string; readonly endedGrant: string; readonly storedBytes: number };
  readonly guests: Record<"login" | "link" | "later", string>;
  readonly erasedGrant: string;
  /** The node id of the recorded member tab. */
  readonly member: string;
  readonly pendingIds: Record<"added" | "edited" | "deleted", string>;
}

/** Copies the recorded folder. `start` runs a server on the copy, and checks its identity. */
export async function recordedFolder(version: number, kind: "server" | "pages" = "server") {
  const recorded = fileURLToPath(new URL(`../recordings/version-${version}-${kind}`, import.meta.url));
  const facts = JSON.parse(await readFile(`${recorded}.json`, "utf8")) as Facts;
  if (facts.closedAt !== undefined) resumeWallClockAfter(facts.closedAt);
  const parent = await mkdtemp(join(tmpdir(), "tabring-recorded-"));
  onTestFinished(() => rm(parent, { recursive: true }));
  const dataFolder = join(parent, version >= 6 ? ".tabring" : "data");
  // The recording has `dot-git` for `.git`, which git cannot store.
  for (const name of await readdir(recorded))
    await cp(join(recorded, name), join(dataFolder, name.replace(/^dot-/, ".")), { recursive: true });

  const start = async (options: ServerOptions = {}) => {
    const server = await startServer({ port: 0, capacity: 1, dataFolder, onNotice: () => {}, ...options });
    onTestFinished(() => server.close());
    await server.store.ready();
    expect(server.invite).toMatchObject({ cluster: facts.cluster, secret: facts.secret });
    expect(server.store.status).toMatchObject({ node: facts.node, members: kind === "server" ? 1 : 2 });
    return server;
  };
  return { ...facts, dataFolder, start };
}
