/** Edits are on the device at once, whatever the link, the load or an earlier save is doing. */

import { describe, expect, test, vi } from "vitest";
import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { toBase64 } from "../../../base/base64.ts";
import { classroom } from "../../store/access/testing/classroom.ts";
import { MemoryNodes } from "../../../testing/memory-nodes.ts";
import { TabringProvider, deleteDocument } from "../../../yjs.ts";
import { PIECES } from "./pieces.ts";
import { captureWarnings, intercept, opened, storedKeys, storedText, textOf, type } from "./testing/editors.ts";

type Role = "guest" | "light client" | "member";

/** Gives the members that `open` opens the zone of a server that keeps data. */
async function withKeepingServer<Result>(open: () => Promise<Result>): Promise<Result> {
  const nodes = MemoryNodes.prototype as unknown as {
    assemble: (n: number, cluster: string, parts: object) => unknown;
  };
  const { assemble } = nodes;
  using _ = vi.spyOn(nodes, "assemble").mockImplementation(function (this: unknown, n, cluster, parts) {
    return assemble.call(this, n, cluster, { ...parts, zone: `keeper:${n}`, isServer: true });
  });
  return await open();
}

async function serverAnd(role: Role) {
  const { cluster, teacher: server, issue } = await withKeepingServer(classroom);
  await server.setRole("pupil", { documents: { write: ["notes"] }, limits: { requestsPerSecond: 5 } });
  const page = await cluster.add(
    role === "guest" ? { grant: await issue() } : { light: role !== "member", cache: true },
  );
  const reloadAndHeal = async (): Promise<Store> => {
    const reloaded = await cluster.restart(1);
    cluster.heal();
    await cluster.pass(40_000);
    return reloaded;
  };
  return { cluster, server, page, reloadAndHeal };
}

/** Makes the store's saves hang, so that no test time passes while they wait. */
const stallSaves = (store: Store): void => intercept(store, "put", () => new Promise(() => undefined));

describe.each<Role>(["guest", "light client", "member"])("a %s", (role) => {
  test("that types while a save hangs loses no letter in a reload, and leaves few pieces", async () => {
    const { cluster, server, page, reloadAndHeal } = await serverAnd(role);
    stallSaves(page);
    const ada = await opened(page);
    cluster.cut([0], [1]);
    const text = "abcdefghij".repeat(4);
    for (const letter of text) {
      await cluster.pass(30);
      type(ada, letter);
      expect(page.unspread.current).toBeGreaterThan(0);
    }
    await cluster.pass(0);
    const reloaded = await reloadAndHeal();
    expect([await storedText(server), reloaded.unspread.current]).toEqual([text, 0]);
    expect(await storedKeys(server)).toHaveLength(2);
  });

  test("keeps a large edit of a document that has not loaded, and shows it offline after a reload", async () => {
    const { cluster, server, page, reloadAndHeal } = await serverAnd(role);
    cluster.cut([0], [1]);
    stallSaves(page);
    type(new TabringProvider(page, "notes", new Y.Doc()), "x".repeat(300_000));
    expect(page.unspread.current).toBeGreaterThan(0);
    expect(await storedText(await cluster.restart(1))).toHaveLength(300_000);
    const reloaded = await reloadAndHeal();
    expect([(await storedText(server)).length, reloaded.unspread.current]).toEqual([300_000, 0]);
  });

  test("sends no draft while its page lives, and both counts end at 0", async () => {
    const { cluster, server, page } = await serverAnd(role);
    const ada = await opened(page);
    for (const isCut of [false, true]) {
      if (isCut) cluster.cut([0], [1]);
      for (const letter of "abc") {
        type(ada, letter);
        await cluster.pass(30);
      }
      await cluster.pass(10_000);
      expect([page.unspread.current > 0, ada.unspread.current > 0]).toEqual([isCut, isCut]);
    }
    cluster.heal();
    await cluster.pass(40_000);
    expect([page.unspread.current, ada.unspread.current, ada.isSynced]).toEqual([0, 0, true]);
    expect([await storedText(server), await storedKeys(server)]).toEqual([
      "abcabc",
      [expect.not.stringMatching("draft")],
    ]);
  });
});

test("a draft includes the received change that it builds on, if the store lacks that", async () => {
  const { cluster, server, page, reloadAndHeal } = await serverAnd("light client");
  stallSaves(page);
  const [ada, author] = [await opened(page), new Y.Doc()];
  type({ doc: author }, "last words");
  server.channel("$yjs/notes").send(toBase64(Y.encodeStateAsUpdate(author)));
  await cluster.pass(0);
  type(ada, "!");
  await reloadAndHeal();
  expect(await storedText(server)).toBe("last words!");
});

test("providers of one Y.Doc take neither content nor the generation from each other's drafts", async () => {
  const { cluster, server, page } = await serverAnd("light client");
  await deleteDocument(server, "notes");
  const doc = new Y.Doc();
  type({ doc }, "restored");
  const twins = [0, 1].map(() => new TabringProvider(page, "notes", doc));
  type({ doc }, " early");
  await Promise.all(twins.map(({ synced }) => synced));
  type({ doc }, " late");
  await cluster.pass(5_000);
  expect([await storedText(server), page.unspread.current]).toEqual(["restored early late", 0]);
});

test("the drafts of a document that turns out to be deleted are withdrawn", async () => {
  captureWarnings();
  const { cluster, server, page } = await serverAnd("guest");
  const ada = await opened(page);
  for (const letter of "ab") {
    type(ada, letter);
    await cluster.pass(0);
  }
  await deleteDocument(server, "notes");
  await cluster.pass(10_000);
  expect([textOf(ada), ada.status, page.unspread.current]).toEqual(["ab", "disconnected", 0]);
});

test("an offline client of a single server does not compact, because its deletes could arrive first", async () => {
  const { cluster, server, page } = await serverAnd("light client");
  for (let i = 0; i < 33; i++) {
    const doc = new Y.Doc();
    type({ doc }, "a");
    await server.bucket("$yjs", PIECES).put(`"notes"/${i}/0/1`, Y.encodeStateAsUpdate(doc));
  }
  const ada = await opened(page);
  cluster.cut([0], [1]);
  type(ada, "!");
  await cluster.pass(60_000);
  expect(page.unspread.current).toBe(1);
});
