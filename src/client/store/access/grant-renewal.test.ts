import { expect, test, vi } from "vitest";
import type { Login } from "../../api.ts";
import { issueGrant } from "../../../host/wire/grant.ts";
import { BYTES, classroom, refusedAs } from "./testing/classroom.ts";

const OFFLINE = new TypeError("Failed to fetch");

async function signedIn(expiresMs = 20_000, size = 1) {
  const room = await classroom(size);
  const as =
    (user: string, scope = ["red"]) =>
    () =>
      room.issue({ user, scope, expiresMs });
  const login = vi.fn<Login>(as("ada"));
  return { ...room, as, login, guest: await room.cluster.add({ grant: login }) };
}

test("grants are renewed in time despite a wrong clock, and requests and live values continue", async () => {
  const { cluster, teacher, login, guest } = await signedIn(20_000, 3);
  guest.faults.skewClock(-3_600_000);
  const verdicts = new Set<string>();
  guest.on("trace", ({ note }) => void (note.what === "guest" && verdicts.add(note.verdict)));
  const seen = vi.fn<(value: unknown) => void>();
  guest
    .bucket("class")
    .live("now")
    .subscribe((value) => seen(value));
  // These puts start while the links are being replaced.
  const puts: Promise<unknown>[] = [];
  guest.on("trace", ({ note }) => {
    if (note.what === "peer-down")
      puts.push(
        Promise.resolve()
          .then(() => guest.put("teams/red/a", BYTES))
          .catch(String),
      );
  });
  await cluster.pass(35_000);
  await teacher.bucket("class").put("now", "quiz");
  await cluster.pass(500);
  expect(login).toHaveBeenCalledTimes(4);
  expect([...verdicts]).toEqual(["admitted"]);
  expect(seen).toHaveBeenLastCalledWith("quiz");
  expect(puts).not.toEqual([]);
  expect((await Promise.all(puts)).filter((result) => typeof result === "string")).toEqual([]);
});

test("a grant that outlasts the longest timer is not renewed early", async () => {
  const { cluster, login } = await signedIn(365 * 86_400_000);
  await cluster.pass(20_000);
  expect(login).toHaveBeenCalledTimes(1);
});

test("a revoked grant is replaced without an error, and the new grant's scopes apply", async () => {
  const { teacher, login, as, guest } = await signedIn();
  login.mockImplementation(as("ada", ["blue"]));
  await teacher.revoke({ grant: guest.status.guest!.grant });
  await guest.ready();
  expect([guest.can("write", "teams/red/a"), guest.can("write", "teams/blue/a")]).toEqual([false, true]);
});

test("a first grant from before a new secret is replaced", async () => {
  const { cluster, login, guest } = await signedIn();
  const terms = { id: "f".repeat(20), role: "pupil", scopes: [], person: guest.status.person };
  login.mockResolvedValueOnce(issueGrant({ cluster: "test", secret: new Uint8Array(32).fill(1) }, terms));
  const again = await cluster.restart(1);
  await again.ready();
  expect(again.status.guest?.access).toBe("admitted");
});

test("a revoked user is refused, and the login is retried with backoff until the store closes", async () => {
  const { cluster, teacher, login, guest } = await signedIn();
  await teacher.revoke({ user: "ada" });
  await expect(guest.ready()).rejects.toMatchObject(refusedAs("revoked"));
  await cluster.pass(40_000);
  expect(login.mock.calls.length).toBeOneOf([7, 8]);
  await guest.close();
  login.mockClear();
  await cluster.pass(60_000);
  expect(login).not.toHaveBeenCalled();
});

test("while the login hangs, the grant expires and writes wait in the outbox; then they are delivered", async () => {
  const { cluster, teacher, login, as, guest } = await signedIn(4_000);
  login.mockImplementation(() => new Promise(() => undefined));
  await cluster.pass(35_000);
  expect(guest.status.guest).toMatchObject({ access: "expired", loginFailure: "no result within 30000 ms" });
  expect(await guest.bucket("teams").put("red/a", 1)).toMatchObject({ reached: false });
  login.mockImplementation(as("ada"));
  await cluster.pass(35_000);
  expect((await teacher.bucket("teams").get("red/a")).value).toBe(1);
});

test("another user's grant closes the store, and that user gets neither the cache nor the outbox", async () => {
  const { cluster, teacher, login, as, guest } = await signedIn();
  await guest.bucket("teams").put("red/cached", 1);
  cluster.cut([0]);
  login.mockRejectedValue(OFFLINE);
  const ada = await cluster.restart(1);
  expect((await ada.bucket("teams").get("red/cached")).value).toBe(1);
  await ada.bucket("teams").put("red/queued", 2);
  login.mockImplementation(as("bob"));
  await cluster.pass(20_000);
  expect(ada.status.reason).toContain("another user has signed in");

  login.mockRejectedValue(OFFLINE);
  const bob = await cluster.restart(1);
  expect(bob.status.person).not.toBe(ada.status.person);
  await expect(bob.bucket("teams").get("red/cached")).rejects.toMatchObject({ code: "not-ready" });
  login.mockImplementation(as("bob"));
  cluster.heal();
  await (await cluster.restart(1)).ready();
  await cluster.pass(3_000);
  expect((await teacher.get("teams/red/queued")).values).toEqual([]);

  login.mockImplementation(as("ada"));
  await cluster.restart(1);
  await cluster.pass(3_000);
  expect((await teacher.get("teams/red/queued")).siblings).toMatchObject([{ author: ada.status.person }]);
});

test.each(["renewal", "start"])("after the login returns null at a %s, there is no offline start", async (when) => {
  const { cluster, login, guest } = await signedIn();
  login.mockResolvedValue(null);
  const outcome =
    when === "start" ? cluster.restart(1).catch(String) : cluster.pass(12_000).then(() => guest.status.reason);
  expect(await outcome).toMatch(/nobody is signed in|has signed out/);
  login.mockRejectedValue(OFFLINE);
  await expect(cluster.restart(1)).rejects.toBe(OFFLINE);
});

test("the stored grant is not used if the login returns something else, or if the cache is off", async () => {
  const { cluster, login } = await signedIn();
  login.mockResolvedValueOnce("Unauthorized");
  await expect(cluster.restart(1)).rejects.toMatchObject(refusedAs("invalid-grant"));
  await cluster.add({ grant: login, cache: false, sameBrowserAs: 1 });
  login.mockRejectedValue(OFFLINE);
  await expect(cluster.restart(1)).rejects.toBe(OFFLINE);
});
