/** Several stores that all pass `found: true`, with a fake server that lists the nodes in the room. */

import { afterEach, describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { utf8Decode, utf8Encode } from "../../../base/bytes.ts";
import { parametersFrom } from "../../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { LeapingClock } from "../../../host/driver/leaping-clock.ts";
import { MemoryDisk, MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../../../host/driver/memory-transport.ts";
import { TabringStore } from "../store.ts";
import type { StoreParts, StoreTransport } from "../parts.ts";

const id = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const SECRET = new Uint8Array(32);
const OTHER_SECRET = new Uint8Array(32).fill(1);

let clock = new LeapingClock();
let hub = new MemoryHub();
/** The nodes in the room at the server. */
let room: NodeId[] = [];
let serverIsUp = true;
/** The server's own node, if it has one. */
let seedNode: NodeId | undefined;
const open: TabringStore[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((store) => store.close()));
  [clock, hub, room, serverIsUp, seedNode] = [new LeapingClock(), new MemoryHub(), [], true, undefined];
});

class RoomTransport extends MemoryTransport implements StoreTransport {
  readonly #self: NodeId;
  constructor(self: NodeId, secret: Uint8Array) {
    const prng = Prng.fromNumber(Number.parseInt(self, 16));
    const random = (count: number) => Uint8Array.from({ length: count }, () => prng.below(256));
    super(hub, { self, cluster: "c", secret, clock, random });
    this.#self = self;
  }
  get seedState(): "connected" | "connecting" {
    return serverIsUp ? "connected" : "connecting";
  }
  get present(): NodeId[] {
    return serverIsUp ? room.filter((node) => node !== this.#self) : [];
  }
  get seedNode(): NodeId | undefined {
    return seedNode === this.#self ? undefined : seedNode;
  }
  setCut(): void {}
  setServerCut(): void {}
}

interface Tab {
  readonly store: TabringStore;
  /** Resolves when `openStore` would. */
  readonly opened: Promise<void>;
}

function tab(n: number, parts: Partial<StoreParts> = {}, { founds = true, secret = SECRET } = {}): Tab {
  const prng = Prng.fromNumber(n);
  const store = new TabringStore({
    node: id(n),
    cluster: "c",
    storage: new MemoryStorage(),
    transport: new RoomTransport(id(n), secret),
    clock,
    random: (count) => Uint8Array.from({ length: count }, () => prng.below(256)),
    zone: "z",
    ...parts,
  });
  open.push(store);
  room.push(id(n));
  return { store, opened: store.open(founds ? parametersFrom({ partitions: 16 }) : undefined) };
}

const valuesOf = async (store: TabringStore, key: string): Promise<string[]> =>
  (await clock.during(store.get(key))).values.map((value) => utf8Decode(value) ?? "");

describe("a tab opened with `found: true`", () => {
  test("creates the cluster when the server reports an empty room, and is usable immediately", async () => {
    const { store, opened } = tab(1);
    await opened;
    expect(store.status.members).toBe(1);
    await clock.during(store.put("k", utf8Encode("v")));
    expect(await valuesOf(store, "k")).toEqual(["v"]);
  });

  test("is usable immediately when it is reopened", async () => {
    const disk = new MemoryDisk();
    for (const key of ["today", "tomorrow"]) {
      const { store, opened } = tab(1, { storage: new MemoryStorage({ disk }) });
      await opened;
      await expect(clock.during(store.put(key, utf8Encode("v")))).resolves.toMatchObject({ siblings: 1 });
      await store.close();
    }
  });

  test("joins a cluster that exists, and reads its data as soon as it is ready", async () => {
    const first = tab(1);
    await first.opened;
    for (let i = 0; i < 50; i++) await clock.during(first.store.put(`setting/${i}`, utf8Encode("the user's")));
    for (const n of [2, 3, 4]) {
      const later = tab(n);
      await clock.during(later.opened.then(() => later.store.ready()));
      for (let i = 0; i < 50; i++) expect(await valuesOf(later.store, `setting/${i}`)).toEqual(["the user's"]);
    }
    expect(first.store.status.members).toBe(4);
  });

  test("is the only one to create the cluster when several tabs open simultaneously", async () => {
    const tabs = [3, 1, 4, 2].map((n) => tab(n));
    await clock.during(Promise.all(tabs.map(({ opened, store }) => opened.then(() => store.ready()))));
    await clock.pass(5_000);
    expect(tabs.map(({ store }) => store.status.members)).toEqual([4, 4, 4, 4]);
    // No tab was a cluster of its own at first: all tokens were assigned by joins.
    const versions = tabs[0]!.store.inspector.view!.view!.claims.map(({ version }) => version);
    expect(Math.max(...versions)).toBeGreaterThan(1);
  });

  test("creates the cluster when no node in the room knows it", async () => {
    const waiting = tab(1, {}, { founds: false });
    await waiting.opened;
    const founder = tab(2);
    await clock.during(founder.opened.then(() => founder.store.ready()));
    await clock.during(waiting.store.ready());
    expect([waiting.store.status.members, founder.store.status.members]).toEqual([2, 2]);
  });

  test("creates the cluster without a wait once the server's node has said that it knows none", async () => {
    seedNode = id(1);
    await tab(1, { capacity: 0, zone: "seed", isServer: true }, { founds: false }).opened;
    room = [];
    const startedAt = clock.now();
    const founder = tab(2);
    await clock.during(founder.opened.then(() => founder.store.ready()));
    // The clock is virtual. Any wait for a report would take a second.
    expect(clock.now() - startedAt).toBeLessThan(500);
  });

  test("creates the cluster only after a timeout when the server does not respond", async () => {
    serverIsUp = false;
    const { store, opened } = tab(1);
    await clock.pass(4_000);
    expect(store.status.state).toBe("waiting");
    await expect(store.get("k")).rejects.toMatchObject({ code: "not-ready" });
    await clock.during(opened);
    expect(store.status.members).toBe(1);
  });

  test("does not create the cluster while another tab of its browser is doing so or has its data", async () => {
    let mayFound = false;
    let released = 0;
    const claimFounding = () => Promise.resolve(mayFound ? () => Promise.resolve(void released++) : undefined);
    const { store, opened } = tab(1, { claimFounding });
    await opened;
    await clock.pass(60_000);
    expect(store.status.state).toBe("waiting");
    mayFound = true;
    await clock.during(store.ready());
    expect(store.status.members).toBe(1);
    expect(released).toBe(0);
    await store.close();
    expect(released).toBe(1);
  });

  test("does not create a second cluster if one with other parameters exists, and reports that", async () => {
    await tab(1).opened;
    const other = tab(2, { expects: { n: 5 } });
    await clock.during(other.opened);
    await clock.pass(60_000);
    await expect(clock.during(other.store.ready())).rejects.toMatchObject({ code: "parameters-differ" });
  });

  test("still creates the cluster when a node with a different secret is in the room", async () => {
    await tab(1).opened;
    const other = tab(2, {}, { secret: new Uint8Array(32).fill(1) });
    await clock.during(other.opened.then(() => other.store.ready()));
    expect(other.store.status.members).toBe(1);
  });

  test("still reports differing parameters after a node with a different secret has appeared", async () => {
    await tab(1).opened;
    const other = tab(2, { expects: { n: 5 } });
    await clock.pass(500);
    const stranger = tab(3, {}, { secret: OTHER_SECRET });
    await clock.during(stranger.opened.then(() => stranger.store.ready()));
    await clock.pass(60_000);
    await expect(clock.during(other.store.ready())).rejects.toMatchObject({ code: "parameters-differ" });
  });

  test("does not create the cluster if it is closed while searching", async () => {
    serverIsUp = false;
    const { store, opened } = tab(1);
    await clock.pass(1_000);
    await store.close();
    await clock.during(opened);
    await clock.pass(10_000);
    expect(store.status).toMatchObject({ state: "closed", members: 0 });
  });
});

describe("a new node that was rejected by a node with a different secret", () => {
  /** Node 1 is a member whose link to the new node 3 does not come up. Node 2 has a different secret and dials both. */
  async function besideSlowMember(parts: Partial<StoreParts> = {}) {
    await tab(1).opened;
    hub.cut(id(1), id(3));
    const { store } = tab(3, parts, { founds: false });
    const refused: string[] = [];
    store.on("refused", ({ error }) => refused.push(error.name));
    const outcome = store.ready().then(
      () => "ready",
      (error: unknown) => String(error),
    );
    tab(2, {}, { secret: OTHER_SECRET });
    await clock.pass(8_000);
    expect(refused).toContain("WrongSecretError");
    expect(store.status.reason).not.toContain("secret");
    const answer = (): void => {
      hub.heal();
      hub.transports.get(id(3))!.connect(id(1));
    };
    return { outcome, answer };
  }

  test.each([
    [{}, /^ready$/],
    [{ expects: { n: 5 } }, /^ParametersDifferError/],
  ])("waits for a slow member, and reports that member's answer: %j", async (parts, expected) => {
    const { outcome, answer } = await besideSlowMember(parts);
    answer();
    expect(await clock.during(outcome)).toMatch(expected);
  });

  test.each([undefined, id(1)])("reports a timeout if the member never answers (server's node: %s)", async (seed) => {
    seedNode = seed;
    const { outcome } = await besideSlowMember();
    expect(await clock.during(outcome)).toMatch(
      /^NobodyThereError: No member responded in time: could not connect to 1 of/,
    );
  });

  test("reports the missing server if the connection to it ends before the member answers", async () => {
    const { outcome } = await besideSlowMember();
    serverIsUp = false;
    expect(await clock.during(outcome)).toMatch(/^NobodyThereError: No server responds/);
  });

  test("contacts the other members, and reports a wrong secret when all have rejected it", async () => {
    for (const n of [1, 2, 3, 4]) await clock.during(tab(n).store.ready());
    const { store, opened } = tab(5, {}, { founds: false, secret: OTHER_SECRET });
    await clock.during(opened);
    hub.transports.get(id(5))!.connect(id(1));
    await expect(clock.during(store.ready())).rejects.toMatchObject({ code: "wrong-secret" });
  });

  test("reports a wrong secret if the server's node rejects it, even if others do not reply", async () => {
    for (const n of [1, 2]) await clock.during(tab(n).store.ready());
    seedNode = id(1);
    hub.cut(id(2), id(3));
    const { store, opened } = tab(3, {}, { founds: false, secret: OTHER_SECRET });
    await clock.during(opened);
    hub.transports.get(id(3))!.connect(id(1));
    await expect(clock.during(store.ready())).rejects.toMatchObject({ code: "wrong-secret" });
  });
});
