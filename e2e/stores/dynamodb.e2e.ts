/** The AWS SDK in a real tab and through the server's endpoint, on one cluster. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { expect, test } from "@playwright/test";
import { startServer } from "../../src/server/store-server.ts";
import type { Store } from "../../src/client/api.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import * as script from "../support/dynamodb-script.ts";

/** The global that the page below defines. */
declare const opened: Promise<{ store: Store; load: () => Promise<typeof script> }>;

const PAGE = `
  import { openStore, parseInvite } from "./src/index.ts";
  const load = () => import("./e2e/support/dynamodb-script.ts");
  globalThis.opened = openStore(parseInvite(location.href)).then((store) => ({ store, load }));`;

test("one script gives the same results in a page and through the endpoint", async ({ page }) => {
  const folder = await mkdtemp(join(tmpdir(), "tabring-dynamodb-"));
  const staticFolder = join(folder, "pages");
  const { metafile } = await build({
    stdin: { contents: PAGE, resolveDir: fileURLToPath(new URL("../..", import.meta.url)) },
    ...{ bundle: true, splitting: true, format: "esm", outdir: staticFolder, metafile: true },
    // ElectroDB loads the SDK with `require`, which would otherwise select the SDK's build for Node.
    mainFields: ["browser", "module", "main"],
  });
  const server = await startServer({ port: 0, dataFolder: join(folder, "data"), staticFolder, dynamodb: true });
  try {
    const requests: string[] = [];
    page.on("request", (request) => requests.push(request.url()));
    const loaded = (pattern: RegExp): string[] =>
      Object.entries(metafile.outputs)
        .filter(([path]) => requests.some((url) => url.endsWith(path.slice(path.lastIndexOf("/")))))
        .flatMap(([, { inputs }]) => Object.keys(inputs).filter((input) => pattern.test(input)));
    const html = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="stdin.js"></script>';
    await writeFile(join(staticFolder, "index.html"), html);
    await page.goto(inviteLink(server.invite, server.address).href);

    await page.evaluate(async () => (await opened).store.ready());
    expect(loaded(/dynamodb|big\.js|core\/tables\/serving/)).toEqual([]);
    await page.evaluate(async () => {
      const { store } = await opened;
      await store.setTable("stock", { partition: "isbn" }, { timeoutMs: 60_000 });
      await store.table("stock").put({ isbn: "emma" }, { timeoutMs: 60_000 });
    });
    expect(loaded(/core\/tables\/serving\/serving/)).toHaveLength(1);
    expect(loaded(/src\/(core\/|client\/)?dynamodb[./]|big\.js/)).toEqual([]);

    const inPage = await page.evaluate(async () => {
      const { store, load } = await opened;
      const { runScript, dynamodbConfig } = await load();
      return runScript(dynamodbConfig(store));
    });
    expect(requests.filter((url) => url.split("#")[0] !== server.address.href && !url.endsWith(".js"))).toEqual([]);
    expect(inPage).toEqual(await script.runScript(server.dynamodb!));
    expect(inPage).toMatchObject({
      tables: { TableNames: ["library"] },
      get: { Item: { pk: { S: "größe 📚" }, cover: { B: [0, 255] }, sizes: { NS: ["1.5"] } } },
      refused: { error: "ConditionalCheckFailedException", item: { sk: { S: "1" } } },
      invalid: { error: "ValidationException" },
      exact: { Attributes: { balance: `1${"0".repeat(30)}.0000001`, tags: ["new"] } },
      cancelled: { reasons: [{ Code: "None" }, { Code: "ConditionalCheckFailed" }] },
      query: { Items: [{ sk: "c" }, { sk: "b" }], LastEvaluatedKey: { sk: "b" } },
      lent: { data: { isbn: "emma", left: 1 } },
      index: { data: [{ isbn: "persuasion", left: 5 }] },
      cursor: { data: [{ isbn: "emma" }], cursor: { gpk: expect.any(String) } },
      scan: [3, 3, 1].map((length) => Array.from({ length }, () => ({}))),
      deleted: { error: "ResourceNotFoundException" },
    });
  } finally {
    await server.close();
    await rm(folder, { recursive: true });
  }
});
