/** Tests the cache and the outbox of guests: an offline write takes effect once, or stays on the device as refused. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import { add, counter } from "../../crdt.ts";
import { GuestPacer } from "../store/buckets/guest-pacer.ts";
import { READER, WRITER, denied, guestRoom, notes, subscribed } from "../store/buckets/testing/guest-room.ts";

const backlog = ({ unspread, refusedWrites }: Store) => ({
  waiting: unspread.current,
  refused: refusedWrites.current.length,
});
const NONE = { waiting: 0, refused: 0 };
const valuesAt = async (store: Store, key = "a") => (await notes(store).get(key)).values;

/** Lets delivery exceed the role's rate, as it does while the person's other devices use that rate too. */
function miscount(): void {
  const spy = vi.spyOn(GuestPacer.prototype, "onRequest").mockImplementation(() => undefined);
  onTestFinished(() => spy.mockRestore());
}

test("100 offline writes from two tabs survive a reload and arrive once each, despite the rate limit", async () => {
  miscount();
  const { ada, member, cluster, grant, disconnect, reconnect } = await guestRoom(
    { ...WRITER, limits: { requestsPerSecond: 3 } },
    3,
  );
  const tabs = [ada, await cluster.add({ grant, sameBrowserAs: 3 })];
  const traced = new Set<string>();
  member.on("trace", ({ note }) => void traced.add(note.what));
  await disconnect();
  const keys = Array.from({ length: 100 }, (_, i) => `${100 + i}`);
  await Promise.all(keys.map((key, i) => notes(tabs[i % 2]!).put(key, key)));
  tabs[0] = await cluster.restart(3);
  expect(await notes(tabs[0]).list()).toMatchObject(keys.map((value) => ({ value, local: true })));
  await reconnect(60_000);
  expect(traced).toContain("peer-limited");
  expect(tabs.map(backlog)).toEqual([NONE, NONE]);
  for (const key of keys)
    expect(await notes(member).get(key)).toMatchObject({
      values: [key],
      clock: [{ counter: 1 }],
      author: ada.status.person,
    });
});

test("delivery continues at the role's rate instead of backing off", async () => {
  miscount();
  const { ada, disconnect, reconnect } = await guestRoom({ ...WRITER, limits: { requestsPerSecond: 1 } });
  await disconnect();
  await Promise.all(Array.from({ length: 40 }, (_, i) => notes(ada).put(`${i}`, "mine")));
  await reconnect(60_000);
  expect(backlog(ada)).toEqual(NONE);
});

test("refused writes are hidden, survive a reload, and wait until a tab retries or discards them", async () => {
  const { ada, member, cluster, grant, setRole, disconnect, reconnect } = await guestRoom();
  const other = await cluster.add({ grant, sameBrowserAs: 1 });
  for (const key of "ab") await notes(member).put(key, "old");
  const live = subscribed(notes(ada).live());
  let heard = 0;
  other.refusedWrites.subscribe(({ length }) => (heard = length));
  await cluster.pass(500);
  await disconnect();
  await notes(ada).put("a", "mine", { expiresMs: 3_600_000 });
  await setRole(READER);
  await notes(ada).delete("b");
  await reconnect();
  expect([backlog(ada), heard]).toEqual([{ waiting: 0, refused: 2 }, 2]);
  expect(live.current).toMatchObject([{ value: "old" }, { value: "old" }]);
  await expect(ada.refusedWrites.current[0]!.retry()).rejects.toMatchObject(denied("rights"));

  await setRole(WRITER);
  const again = await cluster.restart(1);
  await cluster.pass(40_000);
  expect(again.refusedWrites.current).toMatchObject([
    { key: "notes/a", value: "mine", deleted: false, error: denied("rights", { role: "pupil" }) },
    { key: "notes/b", value: undefined, deleted: true },
  ]);
  expect(await valuesAt(again)).toEqual(["old"]);
  const deletion = again.refusedWrites.current[1]!;
  await deletion.discard();
  await deletion.retry();
  await Promise.all([again, other].map(({ refusedWrites }) => refusedWrites.current[0]!.retry()));
  await cluster.pass(1_000);
  expect([await valuesAt(member), await valuesAt(member, "b")]).toEqual([["mine"], ["old"]]);
  expect([backlog(other), backlog(await cluster.restart(1))]).toEqual([NONE, NONE]);
});

test("a retried write takes effect although the same tab has written the key since", async () => {
  const { ada, member, cluster, setRole, disconnect, reconnect } = await guestRoom();
  const counts = ada.bucket("notes", counter());
  await disconnect();
  await notes(ada).put("a", "refused");
  await counts.update("n", add(1));
  await setRole(READER);
  await reconnect();
  await setRole(WRITER);
  await notes(ada).put("a", "later");
  await counts.update("n", add(10));
  for (const write of ada.refusedWrites.current) await write.retry();
  await cluster.pass(1_000);
  expect([...(await valuesAt(member))].sort()).toEqual(["later", "refused"]);
  expect((await counts.get("n")).value?.total).toBe(11);
});

test.each([false, true])("a refused put can be repeated with its operation id (key exists: %s)", async (exists) => {
  const { ada, member, cluster, setRole, disconnect, reconnect } = await guestRoom();
  const once = { operation: "0123456789abcdef".repeat(2) };
  if (exists) await notes(ada).put("a", "old");
  await disconnect();
  await notes(ada).put("a", "mine", once);
  await setRole(READER);
  await reconnect();
  expect(ada.refusedWrites.current).toHaveLength(1);
  await setRole(WRITER);
  await notes(ada).put("a", "mine", once);
  await cluster.pass(1_000);
  expect(await valuesAt(member)).toEqual(["mine"]);
});

test.each(["revoked", "expired", "limit"])("a write is kept when it is refused as %s", async (reason) => {
  const { member, cluster, issue, setRole, disconnect, reconnect } = await guestRoom();
  const guest = await cluster.add({ grant: await issue(reason === "expired" ? { expiresMs: 20_000 } : {}) });
  await disconnect();
  await notes(guest).put("a", "mine");
  if (reason === "revoked") await member.revoke({ person: guest.status.person! });
  if (reason === "limit") await setRole({ ...WRITER, limits: { valueBytes: 2 } });
  await reconnect();
  expect(guest.refusedWrites.current).toMatchObject([{ value: "mine", error: denied(reason) }]);
  expect([guest.unspread.current, await valuesAt(member)]).toEqual([0, []]);
  await expect(notes(guest).put("b", "more")).rejects.toMatchObject(denied(reason));
});

test("a write stored before the role changed is not refused, although its acknowledgement was lost", async () => {
  const { ada, member, cluster, setRole, reconnect } = await guestRoom();
  const stop = member.on("trace", ({ note }) => void (note.what === "minted" && cluster.cut([0], [1])));
  expect(await notes(ada).put("a", "mine")).toMatchObject({ local: true });
  stop();
  await cluster.pass(20_000);
  await setRole(READER);
  await reconnect();
  expect([backlog(ada), await valuesAt(member)]).toEqual([NONE, ["mine"]]);
});

test("writes wait while the grant has expired and the login is down, and arrive once it renews", async () => {
  const { member, cluster, issue } = await guestRoom();
  let isDown = false;
  const login = () => (isDown ? Promise.reject(new Error("offline")) : issue({ user: "ada", expiresMs: 20_000 }));
  const guest = await cluster.add({ grant: login });
  isDown = true;
  await cluster.pass(25_000);
  expect(guest.status.guest?.access).toBe("expired");
  await notes(guest).put("a", "mine");
  await cluster.pass(40_000);
  expect(backlog(guest)).toEqual({ waiting: 1, refused: 0 });
  isDown = false;
  await cluster.pass(70_000);
  expect([backlog(guest), await valuesAt(member)]).toEqual([NONE, ["mine"]]);
});

test("tabs with a read-only or an expired link leave a write to the link that made it", async () => {
  const { ada, member, cluster, issue, disconnect, reconnect } = await guestRoom();
  await member.setRole("reader", READER);
  const reader = await cluster.add({ grant: await issue({ role: "reader" }), sameBrowserAs: 1 });
  const expired = await cluster.add({ grant: await issue({ expiresMs: 20_000 }), sameBrowserAs: 1 });
  await disconnect();
  await notes(ada).put("a", "mine");
  await ada.close();
  await reconnect(60_000);
  expect([expired.status.guest?.access, backlog(expired)]).toEqual(["expired", { waiting: 1, refused: 0 }]);
  expect(backlog(reader)).toEqual(NONE);
  await cluster.restart(1);
  await cluster.pass(1_000);
  expect([backlog(expired), await valuesAt(member)]).toEqual([NONE, ["mine"]]);
});

test("a write is refused if its login now issues a role that does not allow it", async () => {
  const { member, cluster, issue, disconnect, reconnect } = await guestRoom();
  await member.setRole("reader", READER);
  let role = "pupil";
  const guest = await cluster.add({ grant: () => issue({ user: "ada", role }) });
  await disconnect();
  await notes(guest).put("a", "mine");
  role = "reader";
  const again = await cluster.restart(2);
  await reconnect(60_000);
  expect(backlog(again)).toEqual({ waiting: 0, refused: 1 });
});

test("a write in flight that another tab has shown and deleted does not come back", async () => {
  const { ada, member, cluster, grant, reconnect } = await guestRoom();
  const other = await cluster.add({ grant, sameBrowserAs: 1 });
  const shown = subscribed(notes(other).live());
  await cluster.pass(1_000);
  cluster.cut([0], [1, 2]);
  // This write reads first, so it is still a draft when the other tab replaces it.
  const writing = notes(ada).put("a", "tea");
  await cluster.pass(200);
  expect(shown.current).toMatchObject([{ value: "tea" }]);
  await Promise.all([notes(other).delete("a", { timeoutMs: 400 }), writing]);
  await reconnect();
  expect([await valuesAt(member), backlog(ada)]).toEqual([[], NONE]);
});

test("an entry that another tab deletes while its request waits for a link does not come back", async () => {
  const { ada, member, cluster, grant, disconnect, reconnect } = await guestRoom();
  await disconnect();
  await notes(ada).put("a", "tea");
  // The link goes silent just as the outbox starts to send.
  const send = vi.spyOn(GuestPacer.prototype, "onRequest").mockImplementationOnce(() => cluster.cut([0], [1]));
  onTestFinished(() => send.mockRestore());
  await reconnect(0);
  while (send.mock.calls.length === 0) await cluster.pass(50);
  await cluster.pass(18_000);
  const other = await cluster.add({ grant, sameBrowserAs: 1 });
  await notes(other).delete("a");
  cluster.cut([0, 2], [1]);
  await cluster.pass(1_000);
  await reconnect(60_000);
  expect([await valuesAt(member), backlog(ada)]).toEqual([[], NONE]);
});

test("a put that another tab deletes after its first attempt was lost is not sent again", async () => {
  const { ada, member, cluster, grant } = await guestRoom();
  const other = await cluster.add({ grant, sameBrowserAs: 1 });
  for (const tab of [ada, other]) subscribed(notes(tab).live());
  await cluster.pass(1_000);
  // A cut would only delay the request. Here each attempt to send the value fails, as it does between two links.
  const attempts = vi.spyOn(GuestPacer.prototype, "onRequest").mockImplementation((bytes = 0) => {
    if (bytes > 100) throw new NotReadyError("There is no link.");
  });
  onTestFinished(() => attempts.mockRestore());
  const writing = notes(ada).put("a", "tea".repeat(100));
  await cluster.pass(200);
  await notes(other).delete("a", { timeoutMs: 400 });
  await cluster.pass(500);
  attempts.mockRestore();
  await Promise.all([writing, cluster.pass(20_000)]);
  expect([await valuesAt(member), backlog(ada)]).toEqual([[], NONE]);
});

/** One tab's put takes 700 ms to arrive. Meanwhile another tab shows the value, and deletes it without delay. */
async function deleteWhileSending(options: { readonly timeoutMs?: number }) {
  const { ada, member, cluster, grant } = await guestRoom();
  const other = await cluster.add({ grant, sameBrowserAs: 1 });
  // A bucket that reconciles shows a value that is concurrent with a delete.
  const live = subscribed(other.bucket<string>("notes", { reconcile: (values) => values.join() }).live("a"));
  await notes(ada).put("a", "old");
  await cluster.pass(1_000);
  cluster.throttle(1, { latencyMs: 1_400 });
  const sending = notes(ada).put("a", "tea");
  await cluster.pass(200);
  expect(live.current).toBe("tea");
  cluster.throttle(1, null);
  await Promise.all([sending, notes(other).delete("a", options)]);
  await cluster.pass(20_000);
  return { stored: await valuesAt(member), shown: live.current };
}

test("a delete waits for the put of another tab that it replaces", async () => {
  expect(await deleteWhileSending({})).toEqual({ stored: [], shown: undefined });
});

test("a delete goes on waiting for that put after its call has timed out", async () => {
  expect(await deleteWhileSending({ timeoutMs: 400 })).toEqual({ stored: [], shown: undefined });
});
