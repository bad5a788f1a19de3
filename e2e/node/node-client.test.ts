/** `openStore` in Node, against real servers. */

import { execFile } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type TestContext, describe, test, vi } from "vitest";
import * as Y from "yjs";
import { newCertificate } from "../../src/server/http/certificate.ts";
import { add, counter } from "../../src/crdt.ts";
import * as inPage from "../../src/index.ts";
import * as inNode from "../../src/node.ts";
import { presence } from "../../src/presence.ts";
import { archiveOf } from "../../src/client/store/backup/testing/archives.ts";
import { TabringProvider } from "../../src/yjs.ts";
import { holdsAll, linked, notes, until, world } from "../support/server-world.ts";

const { inviteLink, newCluster, openStore, parseInvite } = inNode;

async function opened({ onTestFinished }: TestContext, options: Parameters<typeof openStore>[0] | inNode.GuestInvite) {
  const store = await openStore(options);
  onTestFinished(() => store.close());
  return store;
}

/** Runs a script in its own process, which must end by itself. Resolves with its output. */
async function script(source: string, env: Record<string, string>): Promise<string> {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", "tsx", "--input-type=module", "--eval", source],
    { cwd: fileURLToPath(new URL("../..", import.meta.url)), env: { ...process.env, ...env }, timeout: 100_000 },
  );
  return stdout.trim();
}

describe.concurrent("a store in Node", () => {
  test("rewinds a bucket whose history the server keeps, and refuses any other bucket", async (context) => {
    const { expect, onTestFinished } = context;
    const history = { notes: { keepMs: 3_600_000 } };
    const server = await (await world(onTestFinished)).server("one", { history });
    for (const options of [{}, { history: { ...history, other: { keepMs: 1_000 } } }]) {
      const store = await opened(context, { ...server.invite, ...options });
      for (const name of ["notes", "other"]) await store.bucket(name).put("today", "tea");
      const moment = Date.now();
      await until(() => Date.now() > moment);
      for (const name of ["notes", "other"]) await store.bucket(name).put("today", "coffee");
      expect(await store.rewind("notes", moment)).toMatchObject({ changed: 1, written: 1 });
      await expect(store.rewind("other", moment)).rejects.toThrow("keeps no history");
      const read = async (name: string) => (await server.store.bucket(name).get("today")).value;
      expect([await read("notes"), await read("other")]).toEqual(["tea", "coffee"]);
    }
  });

  test("carries roles from one server to another in an archive", async (context) => {
    const { server } = await world(context.onTestFinished);
    const [one, two] = [await server("one"), await server("two")];
    await one.store.setRole("reader", { read: ["notes/"] });
    const archive = await archiveOf(await opened(context, one.invite));
    await (await opened(context, two.invite)).restore(archive, { holdGuests: false });
    context.expect(await two.store.roles()).toEqual(await one.store.roles());
  });

  test("has buckets, lists, live values, tables, channels, presence, counters and documents", async (context) => {
    const { expect, onTestFinished } = context;
    const server = await (await world(onTestFinished)).server("one");
    const [ada, bob] = await Promise.all([opened(context, server.invite), opened(context, server.invite)]);
    expect(ada.status).toMatchObject({ role: "light", state: "online" });
    expect(ada.invite).toEqual(server.invite);

    const live = notes(bob).live();
    onTestFinished(live.subscribe(() => {}));
    await notes(ada).put("today", "tea");
    await until(() => live.current[0]?.value === "tea");
    expect(await notes(bob).list()).toMatchObject([{ key: "today", value: "tea" }]);

    await Promise.all([1, 2, 3].map(() => ada.bucket<number>("visits").update("all", (visits = 0) => visits + 1)));
    expect((await bob.bucket("visits").get("all")).value).toBe(3);
    await Promise.all([ada, bob].map((store) => store.bucket("likes", counter()).update("emma", add(2))));
    expect((await ada.bucket("likes", counter()).get("emma")).value?.total).toBe(4);

    await ada.setTable("users", { partition: "name" });
    const claims = [ada, bob].map((store) => store.table("users").put({ name: "ada" }, { if: "absent" }));
    expect((await Promise.all(claims)).filter(({ written }) => written)).toHaveLength(1);

    presence(ada, { name: "Ada" });
    const { others } = presence(bob, { name: "Bob" });
    onTestFinished(others.subscribe(() => {}));
    await until(() => others.current[0]?.state.name === "Ada");

    const [source, copy] = [new Y.Doc(), new Y.Doc()];
    for (const provider of [new TabringProvider(ada, "text", source), new TabringProvider(bob, "text", copy)])
      onTestFinished(() => provider.destroy());
    source.getText().insert(0, "Emma");
    await until(() => copy.getText().toJSON() === "Emma");
  });

  test("reaches data that only tabs hold, and reconnects after the server restarts", async (context) => {
    const { expect, onTestFinished } = context;
    const { server, tab } = await world(onTestFinished);
    const first = await server("one", { capacity: 0 });
    const holder = await tab(first.invite, {}, 1);
    await linked(holder, first.store);
    await holdsAll(holder);
    await notes(holder).put("today", "tea");
    const client = await opened(context, first.invite);
    // The store is ready with its first link. A read would wait only two seconds for the link to the holder.
    await linked(client, holder);
    expect(await notes(client).get("today")).toMatchObject({ value: "tea", reached: true });
    const live = notes(client).live("today");
    onTestFinished(live.subscribe(() => {}));
    await until(() => live.state === "live");

    await first.close();
    await until(() => client.status.reachable === 0);
    // There is no outbox, so a write that no node has must not look successful.
    await expect(notes(client).put("lost", "never", { timeoutMs: 200 })).rejects.toBeInstanceOf(inNode.TabringError);
    await notes(holder).put("today", "coffee");
    await server("one", { capacity: 0, port: Number(first.address.port) });
    await until(() => live.current === "coffee");
  });

  test("is a guest with a guest link or a login, and is refused with a revoked grant", async (context) => {
    const { expect, onTestFinished } = context;
    const { store, address } = await (await world(onTestFinished)).server("one");
    await store.setRole("reader", { read: ["notes/"] });
    await notes(store).put("today", "tea");
    const grant = await store.grant({ role: "reader", expiresMs: 3_600_000 });
    const invite = parseInvite(inviteLink(grant, address))!;
    const guest = await opened(context, invite);
    expect((await notes(guest).get("today")).value).toBe("tea");
    await expect(notes(guest).put("today", "gin")).rejects.toBeInstanceOf(inPage.AccessError);
    await guest.close();

    const own = await store.grant({ role: "reader", user: "report", expiresMs: 3_600_000 });
    const user = await opened(context, { cluster: own.cluster, seeds: own.seeds, grant: async () => own } as never);
    expect(user.status.person).toBe(own.person);

    await store.revoke({ grant: grant.id });
    await expect(openStore(invite)).rejects.toMatchObject({ name: "AccessError", reason: "revoked" });
  });

  test("opens the links made for browsers, and shares one store between their callers", async (context) => {
    const { invite, address } = await (await world(context.onTestFinished)).server("one");
    const links = [{ found: true }, { light: true }].map((more) => inviteLink({ ...invite, ...more }, address));
    const [one, other] = await Promise.all(links.map((link) => opened(context, parseInvite(link)!)));
    context.expect(one!.status.node).toBe(other!.status.node);
    await one!.close();
    context.expect(await notes(other!).put("today", "tea")).not.toHaveProperty("local");
  });

  test("rejects with the cause if it cannot connect", async ({ expect, onTestFinished }) => {
    const { server } = await world(onTestFinished);
    const [{ invite }, closed, own] = await Promise.all([
      server("one"),
      server("two"),
      server("three", { ownClusterOnly: true }),
    ]);
    await closed.close();
    const pages = createServer((_, response) => response.writeHead(404).end()).listen(0, "127.0.0.1");
    onTestFinished(() => void pages.close());
    await once(pages, "listening");
    const failure = (options: object) => openStore({ ...invite, ...options }).then(() => "opened", String);
    expect(
      await Promise.all([
        failure({ secret: newCluster().secret }),
        failure(closed.invite),
        failure({ seeds: [`ws://127.0.0.1:${(pages.address() as AddressInfo).port}/signal?token=private`] }),
        failure({ seeds: [invite.seeds[0]!.replace("ws:", "wss:")] }),
        failure(newCluster()),
        failure({ seeds: own.invite.seeds }),
        failure({ quorum: { n: 5 } }),
      ]),
    ).toEqual(
      [
        /^WrongSecretError: The server has a different secret/,
        /^NobodyThereError: .*connection was refused.* Nothing was read or written.$/,
        /^NobodyThereError: .*\/signal cannot be reached: it answered with HTTP status 404/,
        /^NobodyThereError: .*does not speak TLS/,
        /^NobodyThereError: .*no member of the cluster \w+ is online/,
        /^SignalingError/,
        /^ParametersDifferError/,
      ].map((pattern) => expect.stringMatching(pattern) as string),
    );
    // One server that answers is enough.
    await (await openStore({ ...invite, seeds: [...closed.invite.seeds, ...invite.seeds] })).close();
  });

  test("lets the process end after close, after a failure and after an abort", async ({ expect, onTestFinished }) => {
    const { server, folder } = await world(onTestFinished);
    const https = await newCertificate(["localhost"]);
    const [trusted, untrusted] = await Promise.all([server("one", { https }), server("two", { https: true })]);
    await writeFile(join(folder, "cert.pem"), https.cert);
    const [LINK, UNTRUSTED] = [trusted, untrusted].map(({ invite }) =>
      JSON.stringify({ ...invite, seeds: [invite.seeds[0]!.replace("ws:", "wss:")] }),
    );
    const source = `
      import { openStore } from "tabring";
      import { presence } from "tabring/presence";
      await openStore(${UNTRUSTED}).catch((error) => console.log(error.message));
      const signal = AbortSignal.timeout(50);
      await openStore({ ...${LINK}, cluster: "other", signal }).catch((error) => console.log(error.name));
      const store = await openStore(${LINK});
      store.bucket("notes").live().subscribe(() => {});
      presence(store, { name: "script" });
      await store.bucket("notes").put("today", "tea", { expiresMs: 3_600_000 });
      await store.setTable("users", { partition: "name" });
      await store.table("users").put({ name: "ada" });
      await store.close();
      // Longer than the store's last status event and a socket's closing handshake.
      setTimeout(() => console.log("still running:", process.getActiveResourcesInfo()), 2_000).unref();`;
    expect((await script(source, { NODE_EXTRA_CA_CERTS: join(folder, "cert.pem") })).split("\n")).toEqual([
      expect.stringMatching(/self-signed.*NODE_EXTRA_CA_CERTS/),
      "TimeoutError",
    ]);
    expect((await notes(trusted.store).get("today")).value).toBe("tea");
  });
});

test.for([
  [{ light: false }, "`light: false` is for members"],
  [{ found: true }, "`found` is for members"],
  [{ label: "backup" }, "`label` is for members"],
  [{ cache: true }, "`cache` needs a browser's storage"],
  [{ persist: true }, "`persist` needs a browser's storage"],
  [{ iceServers: [] }, "`iceServers` is for WebRTC"],
  [{ seeds: [] }, "at least one server"],
  [{ seeds: ["https://example.org/#cluster=a"] }, "parseInvite"],
] as const)("the option %o is rejected in Node", async ([option, text], { expect }) => {
  const opening = openStore({ ...newCluster(), seeds: ["ws://localhost:0/signal"], ...option });
  await expect(opening).rejects.toBeInstanceOf(inPage.InvalidClusterOptionsError);
  await expect(opening).rejects.toThrow(text);
});

test("a store without a server is refused in Node, as in server-side rendering", async ({ expect }) => {
  for (const options of [{ cluster: "a" }, { ...newCluster(), seeds: ["same-browser"] }])
    await expect(openStore(options)).rejects.toMatchObject({ code: "insecure-context", message: /has a server/ });
});

test("under an imitated DOM, openStore takes the path of a page", async ({ expect }) => {
  vi.stubGlobal("window", {});
  vi.stubGlobal("document", {});
  vi.stubGlobal("navigator", {});
  await expect(openStore({ cluster: "a" })).rejects.toThrow("This page cannot be a node");
});

test("Node's entry point has the page's exports, and only openStore differs", ({ expect }) => {
  expect({ ...inNode, openStore: undefined }).toEqual({ ...inPage, openStore: undefined });
});
