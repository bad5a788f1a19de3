import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { Bucket, Store } from "../api.ts";
import { INTERNALS, type StoreInternals } from "./internals.ts";
import type { StoredBox } from "../../host/mailbox/memory-boxes.ts";
import { files } from "../../files.ts";
import type { Slot } from "../../host/mailbox/mailbox-messages.ts";
import { EMPTY_HEAD, SealedBox } from "../../host/mailbox/sealed-box.ts";
import { isManifestKey } from "../offline/device-files.ts";
import { MemoryMailbox } from "../../host/mailbox/memory-mailbox.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { testCluster } from "../../testing/test-cluster.ts";

/** Devices that have never met. Only device 1 may found the cluster. */
function turns(limits = {}) {
  const cluster = new MemoryCluster("board");
  onTestFinished(() => cluster.close());
  const notices: string[] = [];
  const mailbox = (cluster.room.mailbox = new MemoryMailbox(cluster.clock, limits, (text) => notices.push(text)));
  const pass = (ms: number) => cluster.clock.pass(ms);
  const run = <Result>(work: Promise<Result>) => cluster.clock.during(work);
  const warnings: string[] = [];
  const open = async (n: number, { passMs = 1_500 } = {}) => {
    const starting = cluster.start(n);
    cluster.stores.at(-1)!.on("warning", ({ kind, key }) => warnings.push(`${kind} ${key}`.trim()));
    const store = await run(starting);
    const cards = store.bucket<unknown>("cards");
    const list = cards.live();
    list.subscribe(() => {});
    await pass(passMs);
    const shown = () => Object.fromEntries(list.current.map(({ key, value }) => [key, value]));
    const close = () => run(store.close()).then(() => pass(10_000));
    return { store, cards, list, shown, close };
  };
  /** A visit in which the device does this work, and closes a second later. */
  const visit = async (n: number, work: (cards: Bucket<unknown>) => Promise<unknown>) => {
    const page = await open(n);
    await run(work(page.cards));
    await pass(1_000);
    await page.close();
  };
  const restart = async (meanwhile?: () => void) => {
    cluster.room.stop();
    mailbox.restart(meanwhile);
    await pass(60_000);
    cluster.room.start();
  };
  const bytes = () => mailbox.boxes.list().reduce((sum, [, box]) => sum + box.bytes, 0);
  return { cluster, mailbox, notices, warnings, pass, run, open, visit, restart, bytes };
}

const append =
  (item: unknown) =>
  (items: unknown = []) => [...(items as unknown[]), item];

describe("devices that are never open together", () => {
  test("a new device gets the whole board, and its lists are live", async () => {
    const { visit, open } = turns();
    await visit(1, (cards) => cards.putMany(Array.from({ length: 700 }, (_, i) => [`c${i}`, i] as const)));
    const bob = await open(2);
    expect(bob.list.current).toHaveLength(700);
    expect(bob.list.state).toBe("live");
    expect(bob.store.status).toMatchObject({ mailbox: "connected", otherDevices: "closed" });
    expect(bob.store.status.awaited).toBeUndefined();
    expect(bob.store.safety.current.state).toBe("safe");
  });

  test("updates and deletes build on each other without a conflict, also across restarts of the server", async () => {
    const { visit, open, restart, pass, run } = turns();
    await visit(1, (cards) => cards.put("old", 1));
    for (const [turn, n] of [2, 3, 1, 2, 1, 3].entries()) {
      await visit(n, (cards) => cards.update("list", append(turn)));
      if (turn % 2 === 0) await restart();
      await pass(10_000);
    }
    await visit(2, (cards) => cards.delete("old"));
    const ada = await open(1);
    expect(ada.shown()).toEqual({ list: [0, 1, 2, 3, 4, 5] });
    expect((await run(ada.cards.get("list"))).values).toHaveLength(1);
    expect(ada.list.state).toBe("live");
  });

  test("an update at the page's start waits for the mailbox, although no other device is known", async () => {
    const { visit, open, run, pass } = turns();
    await visit(1, (cards) => cards.put("list", ["ada"]));
    await visit(2, (cards) => cards.update("list", append("bob")));
    const ada = await open(1, { passMs: 0 });
    await run(ada.cards.update("list", append("ada again")));
    await pass(2_000);
    expect((await run(ada.cards.get("list"))).values).toEqual([["ada", "bob", "ada again"]]);
  });

  test("an update that is made while the server is down runs again on what the mailbox has", async () => {
    const { visit, open, run, pass, cluster } = turns();
    await visit(1, (cards) => cards.put("list", ["ada"]));
    await visit(2, (cards) => cards.update("list", append("bob")));
    cluster.room.stop();
    const ada = await open(1, { passMs: 8_000 });
    await run(ada.cards.update("list", append("offline")));
    await pass(8_000);
    expect([ada.list.state, ada.store.safety.current.state]).toEqual(["offline", "device-only"]);
    cluster.room.start();
    await pass(8_000);
    expect((await run(ada.cards.get("list"))).values).toEqual([["ada", "bob", "offline"]]);
    expect(ada.store.safety.current.state).toBe("safe");
  });

  test("a deposited write stops counting in unspread, but has not reached its quorum", async () => {
    const { open, run, pass } = turns();
    const ada = await open(1);
    const putting = ada.cards.put("a", 1);
    await pass(10);
    expect([ada.store.unspread.current, ada.store.safety.current.state]).toEqual([1, "saving"]);
    expect((await run(putting)).reached).toBe(false);
    await pass(1_000);
    expect(ada.store.unspread.current).toBe(0);
    expect(ada.store.nodes()).toHaveLength(1);
  });

  test("a device that closes before its deposit is awaited, also after a restart, until it has returned", async () => {
    const { visit, open, pass, restart } = turns();
    await visit(1, (cards) => cards.put("a", 1));
    const bob = await open(2);
    bob.cards.put("late", 2).catch(() => {});
    await pass(10);
    await bob.close();
    await restart();
    const ada = await open(1, { passMs: 8_000 });
    expect(ada.store.status.awaited).toEqual([nodeId(2)]);
    expect(ada.store.safety.current.text).toContain("Another device may have later changes");
    await ada.close();
    await visit(2, async () => {});
    const again = await open(1);
    expect([again.shown(), again.list.state]).toEqual([{ a: 1, late: 2 }, "live"]);
  });

  test("a device that has joined through a full mailbox is awaited, although no member has met it", async () => {
    const { visit, open, restart } = turns({ clusterBytesMax: 20_000 });
    await visit(1, (cards) => cards.put("a", 1));
    await visit(2, async () => {});
    await visit(1, (cards) => cards.put("b", "x".repeat(18_000)));
    await visit(3, (cards) => cards.put("late", "x".repeat(5_000)));
    await restart();
    expect((await open(1, { passMs: 8_000 })).store.status.awaited).toEqual([nodeId(3)]);
  });

  test("a file's manifest is deposited only after its chunks, and the next device reads the file", async () => {
    const { visit, open, run, pass, mailbox } = turns();
    await visit(1, async () => {});
    const bob = await open(2);
    const save = vi.spyOn(mailbox.boxes, "save");
    const content = "x".repeat(1_500_000);
    await run(files(bob.store, "attachments").put("a.txt", new Blob([content])));
    await pass(5_000);
    expect(bob.store.safety.current.state).toBe("safe");
    const sealed = new SealedBox("board", new Uint8Array(32), (count) => new Uint8Array(count));
    const keysIn = ({ slot, bytes }: Slot) =>
      sealed
        .openPart(
          EMPTY_HEAD.sums.findIndex((_, part) => sealed.slotOf(part) === slot),
          bytes,
        )
        .map(({ key }) => key);
    const writes = save.mock.calls.map(([, , slots = []]) => slots.flatMap(keysIn));
    const chunksEnd = writes.findLastIndex((keys) => keys.some((key) => /\/\d+$/.test(key)));
    expect(chunksEnd).toBeGreaterThan(-1);
    expect(writes.findIndex((keys) => keys.some(isManifestKey))).toBeGreaterThan(chunksEnd);
    await bob.close();
    const file = await run(files((await open(3)).store, "attachments").get("a.txt"));
    expect(await file!.text()).toBe(content);
  });

  test("the size follows the live data, not the number of edits", async () => {
    const { open, run, pass, bytes } = turns();
    const ada = await open(1);
    const sizes = [];
    for (let round = 10; round < 30; round++) {
      await run(ada.cards.putMany(Array.from({ length: 20 }, (_, i) => [`c${i}`, `text ${round}`] as const)));
      await pass(1_000);
      sizes.push(bytes());
    }
    expect(sizes[0]).toBeGreaterThan(20 * 40);
    expect(sizes.at(-1)).toBeLessThan(1.1 * sizes[1]!);
  });

  test("an idle member sends nothing to the mailbox", async () => {
    const { open, run, pass, mailbox } = turns();
    const [ada] = [await open(1), await open(2, { passMs: 5_000 })];
    await run(ada.cards.put("a", 1));
    await pass(20_000);
    const box = vi.spyOn(mailbox.boxes, "box");
    await pass(120_000);
    expect(box).not.toHaveBeenCalled();
  });

  test("the server has no key, value or cluster name", async () => {
    const { visit, mailbox } = turns();
    await visit(1, (cards) => cards.put("secret-key", "secret-value"));
    const [id, { box, slots }] = [...mailbox.boxes.entries][0]!;
    expect(slots.size).toBe(1);
    const stored = id + Buffer.concat([box.head, ...slots.values()]).toString("latin1");
    expect(stored).not.toMatch(/secret-key|secret-value|cards|board|zone-1/);
  });
});

describe("a mailbox that fails", () => {
  const change = (mailbox: MemoryMailbox, edit: (entry: StoredBox) => StoredBox) => {
    const [id, entry] = [...mailbox.boxes.entries][0]!;
    mailbox.boxes.entries.set(id, edit(entry));
  };

  test("a lost box is deposited again, and the page is told", async () => {
    const { visit, open, restart, mailbox, warnings } = turns();
    await visit(1, (cards) => cards.put("a", 1));
    await restart(() => mailbox.boxes.entries.clear());
    const bob = await open(2, { passMs: 6_000 });
    expect(bob.store.safety.current.state).toBe("waiting");
    await bob.close();
    await visit(1, async () => {});
    expect(warnings).toEqual(["mailbox-lost"]);
    expect((await open(2)).shown()).toEqual({ a: 1 });
  });

  test("an old box brings back no deleted or replaced value, and its readers doubt it", async () => {
    const { visit, open, mailbox, pass } = turns();
    await visit(1, (cards) => cards.putMany(Object.entries({ gone: 1, edited: 1 })));
    const backup = new Map(mailbox.boxes.entries);
    await visit(1, (cards) => Promise.all([cards.delete("gone"), cards.put("edited", 2)]));
    mailbox.restart(() => (mailbox.boxes.entries = backup));
    const bob = await open(2, { passMs: 6_000 });
    expect([bob.shown(), bob.list.state]).toEqual([{ gone: 1, edited: 1 }, "offline"]);
    await bob.close();
    const ada = await open(1);
    await pass(1_000);
    expect(ada.shown()).toEqual({ edited: 2 });
    await ada.close();
    expect((await open(2)).shown()).toEqual({ edited: 2 });
  });

  test.each<[string, (entry: StoredBox) => StoredBox]>([
    ["withholds a slot", ({ box, slots }) => ({ box, slots: new Map([...slots].slice(1)) })],
    ["alters the slots", ({ box, slots }) => ({ box, slots: new Map([...slots].map(([n, it]) => [n, it.slice(1)])) })],
    [
      "swaps two slots",
      ({ box, slots }) => ({ box, slots: new Map([...slots.keys()].map((n, i) => [n, [...slots.values()][1 - i]!])) }),
    ],
    ["alters the head", ({ box, slots }) => ({ box: { ...box, head: box.head.toReversed() }, slots })],
  ])("if it %s, no list claims to be complete until the writer has returned", async (_, fault) => {
    const { visit, open, mailbox, restart } = turns();
    await visit(1, async () => {});
    await visit(2, async () => {});
    await visit(1, (cards) => cards.putMany(Object.entries({ a: 1, b: 2 })));
    await restart(() => change(mailbox, fault));
    for (const n of [2, 3]) {
      const page = await open(n, { passMs: 8_000 });
      expect(page.list.current.length).toBeLessThan(2);
      expect(page.list.state).toBe("offline");
      await page.close();
    }
    await visit(1, async () => {});
    const page = await open(3);
    expect([page.shown(), page.list.state]).toEqual([{ a: 1, b: 2 }, "live"]);
  });
});

describe("the end of a cluster", () => {
  const end = (store: Store, how: "leave" | "delete") =>
    (store as unknown as { [INTERNALS]: StoreInternals })[INTERNALS][0].mailbox().end(how);

  test("a member that leaves through the mailbox is gone for the others, who keep its writes", async () => {
    const { visit, open, run, pass } = turns();
    await visit(1, (cards) => cards.put("a", 1));
    const bob = await open(2);
    await run(bob.cards.put("b", 2));
    await pass(1_000);
    expect(await run(end(bob.store, "leave"))).toBe(true);
    await bob.close();
    for (const n of [3, 1]) {
      const page = await open(n, { passMs: 3_000 });
      expect([page.shown(), page.list.state]).toEqual([{ a: 1, b: 2 }, "live"]);
      expect(page.store.nodes().map(({ node }) => node)).not.toContain(nodeId(2));
      await page.close();
    }
  });

  test("a member that learns of its removal from the mailbox keeps its data, and deposits none of it", async () => {
    const { visit, open, run, pass, cluster } = turns();
    await visit(1, (cards) => cards.put("a", 1));
    await visit(2, async () => {});
    const bob = await open(2);
    bob.store.faults.cutOff();
    await run(bob.cards.put("late", 2));
    await bob.close();
    const ada = await open(1, { passMs: 6_000 });
    await run(ada.store.goOnWithout([nodeId(2)]));
    await pass(2_000);
    await ada.close();
    const removed = await open(2, { passMs: 60_000 });
    expect([removed.store.status.state, cluster.discarded]).toEqual(["leaving", []]);
    await removed.close();
    expect((await open(3)).shown()).toEqual({ a: 1 });
  });

  test("a deleted cluster is not deposited again, and the other devices keep their copies", async () => {
    const { visit, open, run, pass, mailbox } = turns();
    await visit(1, (cards) => cards.put("a", 1));
    const bob = await open(2);
    expect(await run(end(bob.store, "delete"))).toBe(true);
    await bob.close();
    const ada = await open(1);
    await run(ada.cards.put("b", 2));
    await pass(10_000);
    expect([ada.shown(), ada.store.safety.current.state]).toEqual([{ a: 1, b: 2 }, "deleted"]);
    expect([...mailbox.boxes.entries.values()][0]!.slots.size).toBe(0);
    await ada.close();
    expect((await open(3)).store.safety.current).toEqual({ state: "deleted", text: "Somebody has deleted this." });
  });
});

describe("limits", () => {
  test.each([
    ["cluster", { clusterBytesMax: 50_000 }],
    ["address", { addressBytesMax: 50_000 }],
    ["server", { bytesMax: 50_000 }],
  ])("at the limit for one %s, page and operator are told, and a delete makes room", async (limit, limits) => {
    const { open, run, pass, notices, warnings, bytes } = turns(limits);
    const ada = await open(1);
    await run(ada.cards.put("large", "x".repeat(60_000)));
    await pass(2_000);
    expect(ada.store.status.mailbox).toBe("full");
    expect(ada.store.safety.current).toEqual({
      state: "device-only",
      text: "Saved on this device only. The server has no room for it.",
    });
    expect(warnings).toEqual([`mailbox-full ${limit}`]);
    expect(notices[0]).toContain(Object.keys(limits)[0]);
    expect(bytes()).toBeLessThan(50_000);
    const bob = await open(2, { passMs: 10_000 });
    expect(bob.shown().large).toHaveLength(60_000);
    await bob.close();
    await run(ada.cards.delete("large"));
    await pass(70_000);
    expect([ada.store.status.mailbox, ada.store.safety.current.state]).toEqual(["connected", "safe"]);
  });

  test("an unused box is deleted, but not one that is visited", async () => {
    const { visit, open, pass, notices } = turns({ unusedMs: 100_000 });
    await visit(1, (cards) => cards.put("a", 1));
    for (const n of [2, 3]) {
      await pass(70_000);
      await visit(n, async (cards) => expect((await cards.get("a")).value).toBe(1));
    }
    expect(notices).toEqual([]);
    await pass(100_000);
    expect((await open(4, { passMs: 6_000 })).store.safety.current.state).toBe("waiting");
    expect(notices).toEqual([expect.stringContaining("unusedMs")]);
  });
});

test("a test cluster with a mailbox keeps a cut store from it", async () => {
  await using cluster = await testCluster(2, { mailbox: true });
  await cluster.stores[1]!.close();
  cluster.cut([0]);
  await cluster.stores[0]!.bucket("cards").put("a", 1);
  await cluster.pass(10_000);
  expect(cluster.stores[0]!.safety.current.state).toBe("device-only");
  cluster.heal();
  await cluster.pass(30_000);
  await cluster.stores[0]!.close();
  const bob = await cluster.restart(1);
  expect((await bob.bucket("cards").get("a")).value).toBe(1);
});
