/** What a page loads, in gzipped bytes, if Vite bundles the source. `docs/design.md` has the figures. */

import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { type Rolldown, build } from "vite";
import { expect, test } from "vitest";

type Chunk = Rolldown.OutputChunk;

async function chunksOf(name: string): Promise<Chunk[]> {
  const index = JSON.stringify(fileURLToPath(new URL("index.ts", import.meta.url)));
  const { output } = (await build({
    configFile: false,
    logLevel: "error",
    plugins: [
      {
        name: "page",
        resolveId: { filter: { id: /^page$/ }, handler: (id) => id },
        load: { filter: { id: /^page$/ }, handler: () => `import { ${name} } from ${index}; console.log(${name});` },
      },
    ],
    build: { write: false, rolldownOptions: { input: "page" } },
  })) as Rolldown.RolldownOutput;
  return output.filter((file) => file.type === "chunk");
}

/** The entry, the chunks with these modules, and all that they import at once. */
function loadedWith(chunks: readonly Chunk[], ...modules: readonly string[]): Chunk[] {
  const isWanted = (id: string): boolean => modules.some((module) => id.endsWith(module));
  const loaded = new Set(chunks.filter(({ isEntry, moduleIds }) => isEntry || moduleIds.some(isWanted)));
  for (const { imports } of loaded) for (const chunk of chunks) if (imports.includes(chunk.fileName)) loaded.add(chunk);
  return [...loaded];
}

const bytesOf = (chunks: readonly Chunk[]): number => chunks.reduce((sum, { code }) => sum + gzipSync(code).length, 0);

test("openStore stays within its limits, and starts without WebRTC, archives and rewind", async ({ annotate }) => {
  const chunks = await chunksOf("openStore");
  const start = loadedWith(chunks, "core/node.ts");
  const bytes = {
    start: bytesOf(start),
    linked: bytesOf(loadedWith(chunks, "core/node.ts", "simplepeer.min.js")),
    all: bytesOf(chunks),
  };
  await annotate(JSON.stringify(bytes));
  const later = /simplepeer|\/(archive|rewind|presence|yjs)\.ts$|\/src\/(sim|lab|paper)\//;
  expect(start.flatMap(({ moduleIds }) => moduleIds).filter((id) => later.test(id))).toEqual([]);
  expect(bytes.start).toBeLessThanOrEqual(150_000);
  expect(bytes.linked).toBeLessThanOrEqual(180_000);
});

test("json alone has less than 1 kB", async ({ annotate }) => {
  const bytes = bytesOf(loadedWith(await chunksOf("json")));
  await annotate(`${bytes}`);
  expect(bytes).toBeLessThan(1_000);
});
