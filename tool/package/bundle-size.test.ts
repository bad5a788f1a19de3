/**
 * Checks the compiled modules of the package: how many gzipped bytes a page built with Vite loads, and that the modules
 * behave like the source. `bench/results.md` lists the sizes.
 */

import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { type Rolldown, build } from "vite";
import { afterAll, expect, test } from "vitest";
import { z } from "zod";
import { compile } from "./compile.ts";
import { filesOf } from "./source-maps.ts";
import { ROOT } from "./syntax.ts";
import { assertTrace, MODULE_TRACES } from "../../e2e/package/stack-traces.ts";
import { dynamodbConfig } from "../../src/dynamodb.ts";
import { MemoryCluster } from "../../src/testing/memory-cluster.ts";

type Chunk = Rolldown.OutputChunk;

const files = filesOf(await compile(true, ["src/testing/memory-cluster.ts"]));
const folder = mkdtempSync(join(tmpdir(), "tabring-"));
afterAll(() => rmSync(folder, { recursive: true }), 60_000);
symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"), "junction");
copyFileSync(join(ROOT, "package.json"), join(folder, "package.json"));
for (const [path, text] of files)
  for (const copy of /(?<!\.lazy)\.js$/.test(path) ? ["dist", "offline"] : ["dist"]) {
    mkdirSync(dirname(join(folder, copy, path)), { recursive: true });
    writeFileSync(join(folder, copy, path), text);
  }

/** Loads the compiled code through Node, bypassing Vitest. The "offline" copy has no lazy chunks. */
function built<Exports>(copy: "dist" | "offline", module: string): Exports {
  const path = join(folder, copy, module);
  return createRequire(path)(path) as Exports;
}

const builtCluster = (copy: "dist" | "offline") =>
  built<{ MemoryCluster: typeof MemoryCluster }>(copy, "src/testing/memory-cluster.js").MemoryCluster;

async function chunksOf(name: string): Promise<Chunk[]> {
  const index = JSON.stringify(join(folder, "dist/src/index.js"));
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

let storeBuild: Promise<Chunk[]> | undefined;
const storeChunks = (): Promise<Chunk[]> => (storeBuild ??= chunksOf("openStore"));

/** The entry chunk, the chunks that contain these modules, and everything that they import statically. */
function loadedWith(chunks: readonly Chunk[], ...modules: readonly string[]): Chunk[] {
  const isWanted = (id: string): boolean => modules.some((module) => id.endsWith(module));
  const loaded = new Set(chunks.filter(({ isEntry, moduleIds }) => isEntry || moduleIds.some(isWanted)));
  for (const { imports } of loaded) for (const chunk of chunks) if (imports.includes(chunk.fileName)) loaded.add(chunk);
  return [...loaded];
}

const bytesOf = (chunks: readonly Chunk[]): number => chunks.reduce((sum, { code }) => sum + gzipSync(code).length, 0);
const kilobytes = (bytes: number): string => (bytes / 1_000).toFixed(1);

/** The limits leave some slack, so they catch a large module in the wrong chunk but not ordinary growth. */
const BYTES_MAX = { start: 166_500, guest: 244_500, light: 225_500, member: 339_000, groups: 76_000 };

/** What `openStore` requests in one step for each role, if it has a server. */
const LINKS = "webrtc-transport.lazy.js";
const ROLES = {
  guest: ["open-guest.lazy.js", "light-client.lazy.js", LINKS],
  light: ["light-client.lazy.js", LINKS],
  member: [
    "open-member.lazy.js",
    "member-start.lazy.js",
    LINKS,
    "simple-peer-slim.js",
    "simple-peer-connection.lazy.js",
  ],
};

/** What the first table call of a guest or a light client loads. */
const CLIENT_TABLES = ["client-tables.lazy.js", "table-calls.lazy.js"];

/** Members' modules that sit next to shared code, where one import would bring them into every page. */
const MEMBERS_HALVES = [
  "founding",
  "guarded-clock",
  "member-entries",
  "oversized",
  "placement-digest",
  "random-tokens",
  "running-canary",
  "slots",
  "statistics-messages",
];

const modulesOf = (chunks: readonly Chunk[]): string[] => chunks.flatMap(({ moduleIds }) => moduleIds);

/** The source files behind these chunks. A lazy chunk is one module, whose source map lists its files. */
function sourcesOf(chunks: readonly Chunk[]): string[] {
  return modulesOf(chunks).flatMap((id) => {
    const map = id.endsWith(".lazy.js") ? files.get(`${id.slice(id.indexOf("/dist/") + 6)}.map`) : undefined;
    return map === undefined ? id : (JSON.parse(map) as { sources: string[] }).sources;
  });
}

test("each role loads only its own code, within its limit, and no archives or tables", async () => {
  const chunks = await storeChunks();
  const start = loadedWith(chunks);
  const guest = loadedWith(chunks, ...ROLES.guest);
  const light = loadedWith(chunks, ...ROLES.light);
  const member = loadedWith(chunks, ...ROLES.member);
  const groups = chunks.filter(({ name }) => name === "table-start.lazy");
  const parts = { start, guest, light, member, groups };
  const sizes = Object.entries(parts).map(([name, part]) => `${name} ${kilobytes(bytesOf(part))}`);
  console.log(
    `Gzipped kB: ${sizes.join(", ")}, all ${kilobytes(bytesOf(chunks))}.\n` +
      `By chunk: ${chunks.map((chunk) => `${chunk.name} ${kilobytes(bytesOf([chunk]))}`).join(", ")}.`,
  );
  const ofMembers = /\/(node|node-parts|node-disk|identity|indexeddb-storage|journal|simple-peer-slim)\.[jt]s$/;
  expect(new Set(sourcesOf(member).flatMap((id) => ofMembers.exec(id)?.[1] ?? [])).size).toBe(7);
  expect(sourcesOf(guest).filter((id) => ofMembers.test(id))).toEqual([]);
  expect(modulesOf(guest).filter((id) => /@noble\/curves\/(ed25519|abstract\/edwards)/.test(id))).toEqual([]);
  const ofRoles = [...member, ...light, ...guest];
  const ofKeepers = /\/(forgetting\/(generations|marking)|files\/leftovers)\.[jt]s$/;
  expect(sourcesOf(chunks).filter((id) => ofKeepers.test(id))).toHaveLength(2);
  expect(sourcesOf(ofRoles).filter((id) => ofKeepers.test(id))).toEqual([]);
  // A member has these before it touches a record.
  const ofReplicas = /\/(fence|judge|pass|sweep|message-records|lent-actors|mint)\.[jt]s$/;
  expect(new Set(sourcesOf(member).flatMap((id) => ofReplicas.exec(id)?.[1] ?? [])).size).toBe(7);
  expect(sourcesOf([...light, ...guest]).filter((id) => ofReplicas.test(id))).toEqual([]);
  const [inMember, inGuest] = [member, guest].map((part) => sourcesOf(part).map((id) => basename(id).split(".")[0]));
  expect(MEMBERS_HALVES.filter((name) => !inMember!.includes(name))).toEqual([]);
  expect([...MEMBERS_HALVES, "cluster-statistics"].filter((name) => inGuest!.includes(name))).toEqual([]);
  // The member's side of the handshake shares a file with the guest's side.
  const checksGrants = ({ code }: Chunk): boolean => code.includes("A guest used the id of another person.");
  expect([chunks.some(checksGrants), guest.some(checksGrants)]).toEqual([true, false]);
  const ofOperators = /(^|\/)(purge|usage-(calls|ledger|survey))\.[jt]s$|\/set-aside\.lazy\.js$/;
  expect([...sourcesOf(ofRoles), ...modulesOf(ofRoles)].filter((id) => ofOperators.test(id))).toEqual([]);
  const later =
    /\/(archive|rewind|partition-reader|light-client|reaping|presence|yjs)\.(?!load)|src\/sim\/|lab\/model\//;
  const ofTables = /\/(tables\/(?!table-request|store-tables)|table-(start|row))[^.]*\.(?!load)/;
  expect(modulesOf(member).filter((id) => later.test(id) || ofTables.test(id))).toEqual([]);
  expect(sourcesOf(member).filter((id) => /history-pruner|auto-removal/.test(id))).toEqual([]);
  const ofGuests =
    /@noble\/curves|\/(grant|noise|guest-proof|member-access|value-cipher|extensions\/access\/[^.]*)\.(?!load)/;
  expect(modulesOf([...member, ...light]).filter((id) => ofGuests.test(id))).toEqual([]);
  // Features with their own entry points must not even be lazy chunks of this page.
  const features = "server|files|dynamodb|inspector|svelte|react|crdt|node|bindings|reconcile";
  const ofOtherEntries = new RegExp(`/dist/(signaling|cli|playwright|src/(client/)?(${features}))[./]`);
  const all = chunks.flatMap(({ moduleIds }) => moduleIds);
  expect(all.filter((id) => id.includes("/dist/src/")).length).toBeGreaterThan(0);
  const ofDynamoDb = /dynamodb\/(?!engine\.load)|big\.js/;
  const withTables = loadedWith(chunks, ...ROLES.member, "table-start.lazy.js", "table-calls.lazy.js");
  expect(withTables.flatMap(({ moduleIds }) => moduleIds).filter((id) => ofDynamoDb.test(id))).toEqual([]);
  // The outbox delivers changes to counters, sets and records even if the page opens no such bucket.
  const ofOutbox = /\/reconcile\/(actor-ages|redating|canonical-json|stored-writers)\./;
  expect(all.filter((id) => ofOtherEntries.test(id) && !ofOutbox.test(id))).toEqual([]);
  expect(groups).toHaveLength(1);
  for (const name of Object.keys(parts) as (keyof typeof parts)[])
    expect(bytesOf(parts[name]), name).toBeLessThanOrEqual(BYTES_MAX[name]);
  // A lazy chunk that imports nothing from the entry cannot deadlock on the page's top-level await.
  const lazy = chunks.filter(({ isEntry }) => !isEntry);
  expect(lazy.length).toBeGreaterThan(0);
  const atStart = start.map(({ fileName }) => fileName);
  expect(lazy.flatMap(({ imports }) => imports).filter((name) => atStart.includes(name))).toEqual([]);
});

test("a member loads one copy of a message's format, although several of its chunks import that module", async () => {
  const member = loadedWith(await storeChunks(), ...ROLES.member);
  for (const field of ["the outcome of a listing", "wanted nodes"])
    expect(member.filter(({ code }) => code.includes(field)).length, field).toBe(1);
});

test("a guest loads no WebRTC, room, repair or file upload", async () => {
  const chunks = await storeChunks();
  const guest = loadedWith(chunks, ...ROLES.guest);
  const ofOthers =
    /\/(simple-peer-connection|same-browser-room|codec|(repair|transfer)-messages|file-(sending|cutting))\.[jt]s$/;
  expect(new Set(sourcesOf(chunks).flatMap((id) => ofOthers.exec(id)?.[1] ?? [])).size).toBe(7);
  expect(sourcesOf(guest).filter((id) => ofOthers.test(id))).toEqual([]);
});

test("a guest that uses tables loads no code that leads, serves, recovers or splits them", async () => {
  const chunks = await storeChunks();
  const guest = loadedWith(chunks, ...ROLES.guest, ...CLIENT_TABLES);
  const ofMembers = [
    "raft/reconfiguration",
    "raft/log-replica-feed",
    "serving/reading",
    "serving/writing",
    "recovery/recovery",
    "recovery/divergence",
    "partitions/router",
    "partitions/splitter",
    "capacity/local-tokens",
    "guests/guest-requests",
    "table-scrub",
  ];
  const foundIn = (part: readonly Chunk[]): string[] => {
    const sources = sourcesOf(part);
    return ofMembers.filter((name) => sources.some((id) => id.endsWith(`/tables/${name}.ts`)));
  };
  expect(foundIn(guest)).toEqual([]);
  // A member gets all of it with one request.
  expect(foundIn(chunks.filter(({ name }) => name === "table-start.lazy"))).toEqual(ofMembers);
  expect(bytesOf(guest) - bytesOf(loadedWith(chunks, ...ROLES.guest))).toBeLessThanOrEqual(51_000);
});

test("the starter's service worker stores a guest's chunks and no others", async () => {
  const chunks = await storeChunks();
  const patterns = readFileSync(join(ROOT, "starter/vite.config.ts"), "utf8").matchAll(/^ +"\{(.*)\}(.*)",$/gm);
  const ignored = [...patterns].flatMap(([, names, suffix]) => names!.split(",").map((name) => name + suffix!));
  const later = ["bucket-names", "file-sending", "reviews", "value-cipher"];
  const needed = loadedWith(chunks, ...ROLES.guest, ...CLIENT_TABLES, ...later.map((name) => `${name}.lazy.js`));
  const others = chunks.filter((chunk) => !needed.includes(chunk)).map(({ name }) => name);
  expect(ignored.sort()).toEqual(others.sort());
});

test("a page that imports only json loads less than 1.5 kB", async () => {
  const bytes = bytesOf(loadedWith(await chunksOf("json")));
  console.log(`Gzipped kB: ${kilobytes(bytes)} for json alone.`);
  expect(bytes).toBeLessThan(1_500);
});

test.each(MODULE_TRACES)("with source maps, a stack trace through $title points into the TypeScript", (trace) => {
  assertTrace(folder, trace);
});

const tableRowsOf = ({ disks }: MemoryCluster): string[] =>
  [...disks.values()].flatMap(({ stores: { meta } }) =>
    meta.keys().flatMap((key) => (key.startsWith("table/") ? key + Buffer.from(meta.get(key)!).toString() : [])),
  );

/** Waiting for a chunk changes a cluster's steps, and another test file may have loaded the source's chunks already. */
async function secondRun(run: () => Promise<unknown[]>): Promise<unknown[]> {
  await run();
  return run();
}

/** Members load their code on demand. */
const LIKE_A_PAGE = { memberCode: undefined } as object;

/** Exercises the features that load on demand. Returns their results and a digest of every step of every node. */
async function transcriptOf(Cluster: typeof MemoryCluster): Promise<unknown[]> {
  const cluster = await Cluster.of(2, "built", {}, { ...LIKE_A_PAGE, history: { notes: { keepMs: 3_600_000 } } });
  const { clock, stores } = cluster;
  const [member, light] = [stores[0]!, await cluster.open(3, true)];
  const steps = createHash("sha256");
  const add = (...facts: unknown[]): void => void steps.update(JSON.stringify(facts));
  for (const { inspector } of stores) inspector.observe({ stepped: add, stored: add });
  await cluster.open(4);
  const notes = light.bucket<string>("notes");
  await clock.during(notes.put("today", "tea"));
  const before = clock.wall();
  await clock.pass(5_000);
  await clock.during(notes.put("today", "coffee"));
  await clock.during(member.setTable("stock", { partition: "isbn", sort: "shelf", expires: "until" }));
  const stock = light.table("stock");
  const { cursor: since } = await clock.during(stock.query("emma"));
  const change = { set: { until: clock.wall() + 60_000 }, add: { left: 1 }, remove: ["title"] };
  const results = [
    await clock.during(stock.update({ isbn: "emma", shelf: 1 }, change, { if: { left: { exists: false } } })),
    await clock.during(stock.changes({ since })[Symbol.asyncIterator]().next()),
    await clock.during(member.plan({ kind: "recover" })),
    await clock.during(member.verifyArchive(() => member.export())),
    await clock.during(member.rewind("notes", before)),
    await clock.during(member.plan({ kind: "move" })),
    await clock.during(member.clusterStatistics()),
    await clock.during(member.inspector.recordsOf("notes/today")),
    [member, light].map(({ inspector, status }) => [inspector.view, status]),
  ];
  expect(await clock.during(light.clusterStatistics())).toMatchObject({ silent: [] });
  expect(await clock.during(notes.list())).toMatchObject([{ value: "tea" }]);
  await cluster.close();
  // Tables store JSON, whose keys must be the same in every build. The digest covers the field names of messages.
  const rows = tableRowsOf(cluster);
  expect(rows.join()).toContain('"isDoubtful"');
  return [...results, rows, steps.digest("hex")];
}

test("a cluster of the built code takes the same steps as one of the source", async () => {
  const transcript = await secondRun(() => transcriptOf(builtCluster("dist")));
  expect(transcript).toEqual(await secondRun(() => transcriptOf(MemoryCluster)));
});

/** The build gives each lazy chunk its own copy of the modules that chunks share. */
async function tableResultsOf(Cluster: typeof MemoryCluster, configOf: typeof dynamodbConfig): Promise<unknown[]> {
  const cluster = await Cluster.of(2, "built");
  const [{ clock }, store] = [cluster, cluster.stores[0]!];
  const { requestHandler } = configOf(store);
  const send = async (action: string, request: object): Promise<unknown> => {
    const headers = { "x-amz-target": `DynamoDB_20120810.${action}` };
    const body = JSON.stringify({ TableName: "stock", ...request });
    return JSON.parse(Buffer.from((await requestHandler.handle({ headers, body })).response.body).toString());
  };
  const create = (AttributeType: string) =>
    send("CreateTable", {
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
      AttributeDefinitions: [{ AttributeName: "id", AttributeType }],
      BillingMode: "PAY_PER_REQUEST",
    });
  const add = { UpdateExpression: "ADD copies :n", ExpressionAttributeValues: { ":n": { N: "1e-7" } } };
  const seats = store.table("seats");
  const run = async (): Promise<unknown[]> => {
    const results = [
      await create("N"),
      await send("UpdateItem", { Key: { id: { N: "1" } }, ...add, ReturnValues: "ALL_NEW" }),
      await send("Scan", { ReturnConsumedCapacity: "INDEXES" }),
      await send("GetItem", { Key: { id: { S: "1" } } }),
      await store.setTable("seats", { partition: "seat", indexes: { byHolder: { partition: "by" } } }),
      await store.batch([1, 2].map((seat) => ({ table: seats, put: { seat, by: "Emma" } }))),
      await seats.query("Emma", { index: "byHolder", limit: 1 }),
      await store.tables(),
    ];
    const archive: Uint8Array[] = [];
    for await (const chunk of store.export()) archive.push(chunk);
    await store.dropTable("seats");
    await send("DeleteTable", {});
    await create("S");
    results.push(await store.restore(Buffer.concat(archive)).catch(String));
    await send("DeleteTable", {});
    return [...results, await store.restore(Buffer.concat(archive)), await seats.scan(), await send("Scan", {})];
  };
  const results = await clock.during(run());
  await cluster.close();
  return [...results, tableRowsOf(cluster)];
}

test("indexes, DynamoDB's requests and table backups work in the built code as in the source", async () => {
  const builtDoor = built<{ dynamodbConfig: typeof dynamodbConfig }>("dist", "src/dynamodb.js");
  const results = await secondRun(() => tableResultsOf(builtCluster("dist"), builtDoor.dynamodbConfig));
  expect(results).toEqual(await secondRun(() => tableResultsOf(MemoryCluster, dynamodbConfig)));
  expect(results).toContainEqual(expect.stringMatching(/^InvalidTableRequestError: .*Nothing was restored/));
  expect(results.at(-2)).toMatchObject({ Items: [{ copies: { N: "0.0000001" } }] });
});

async function partitionResultsOf(Cluster: typeof MemoryCluster): Promise<unknown[]> {
  const cluster = await Cluster.of(2, "built");
  const [{ clock }, store] = [cluster, cluster.stores[0]!];
  const capacity = { reads: 100, writes: 100 };
  await clock.during(store.setTable("seats", { partition: "seat", partitions: { splitAtBytes: 1_000 }, capacity }));
  const table = store.table("seats");
  const puts = Array.from({ length: 20 }, (_, seat) => ({ table, put: { seat, by: "Emma" } }));
  await clock.during(store.batch(puts));
  await clock.pass(3_000);
  const results = [await clock.during(store.transact(puts)), await clock.during(table.scan()), store.status.tables];
  expect(store.status.tables!.partitions!.length).toBeGreaterThan(1);
  await cluster.close();
  return [...results, tableRowsOf(cluster)];
}

test("the built code splits and meters a table like the source, and stores the same rows", async () => {
  const results = await secondRun(() => partitionResultsOf(builtCluster("dist")));
  expect(results).toEqual(await secondRun(() => partitionResultsOf(MemoryCluster)));
});

test("with reapAfterMs, the built code loads its reaper and drops a tombstone", async () => {
  const cluster = await builtCluster("dist").of(2, "built", {}, { reapAfterMs: 1_000 });
  const [{ clock }, store] = [cluster, cluster.stores[0]!];
  await clock.during(store.delete("notes/gone"));
  expect((await clock.during(store.get("notes/gone"))).siblings).toHaveLength(1);
  await clock.pass(40_000);
  expect((await clock.during(store.get("notes/gone"))).siblings).toEqual([]);
  await cluster.close();
});

test("without the lazy chunks a loaded member works, and calls that need one reject with NotReadyError", async () => {
  const cluster = await builtCluster("offline").of(1);
  const [{ clock }, store] = [cluster, cluster.stores[0]!];
  const notes = store.bucket<string>("notes");
  await clock.during(notes.put("today", "tea"));
  for (const call of [
    () => builtCluster("offline").of(1, "offline", {}, LIKE_A_PAGE),
    () => builtCluster("offline").of(1, "offline", {}, { removeAfterMs: 60_000 }),
    () => store.restore(() => store.export()),
    () => store.rewind("notes", 0),
    () => store.plan({ kind: "move" }),
    () => store.clusterStatistics(),
    () => store.inspector.recordsOf("notes/today"),
    () => store.table("stock").get({ isbn: "emma" }),
    () => cluster.open(2, true),
  ])
    expect(await call().catch(String)).toMatch(/^NotReadyError: The code for .* could not be loaded/);
  expect(await clock.during(notes.list())).toMatchObject([{ value: "tea" }]);
  const checked = store.bucket("notes", { schema: z.string() });
  await clock.during(checked.putMany([["tomorrow", "milk"]]));
  expect((await clock.during(checked.clear())).deleted).toEqual(["today", "tomorrow"]);
  await cluster.close();
});
