import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../api.ts";
import { issueGrant } from "../../../grant.ts";
import { refusedAs } from "./testing/classroom.ts";
import { groups, notes, scopesAt } from "./testing/groups.ts";

/** Issues a grant without a store, on a computer whose clock differs by `aheadMs` from that of the server. */
async function stateless(server: Store, aheadMs: number) {
  const { expiresAt } = await server.grant({ role: "user", expiresMs: 1_000 });
  const now = vi.spyOn(Date, "now").mockReturnValue(expiresAt - 1_000 + aheadMs);
  const [{ cluster }, secret] = [server.invite, "A".repeat(43)];
  const grant = issueGrant({ cluster, secret, role: "user", user: "ada", expiresMs: 900_000 });
  now.mockRestore();
  return grant;
}

test("ending sessions refuses every earlier grant of that user and no later one, even in one millisecond", async () => {
  const { cluster, server, issue } = await groups(3);
  const [linked, bob] = [await cluster.add({ grant: await issue() }), await cluster.add({ grant: await issue("bob") })];
  const first = await issue();
  await server.endSessions("ada");
  const second = await issue();
  await cluster.stores[1]!.endSessions("ada");
  const third = await issue();
  const later = [];
  for (const grant of [first, second, third]) later.push(await cluster.add({ grant }));
  await cluster.pass(2_000);
  const access = [linked, ...later, bob].map(({ status }) => status.guest!.access);
  expect(access).toEqual(["expired", "expired", "expired", "admitted", "admitted"]);
});

test("a page whose login still succeeds continues; otherwise it closes and keeps its unsent writes", async () => {
  const { cluster, server, signIn, issue } = await groups();
  await server.addScopes("ada", ["flat"]);
  const { page, login, index } = await signIn();
  await server.endSessions("ada");
  await cluster.pass(2_000);
  expect([login.mock.calls.length, page.status.guest!.connection]).toEqual([2, "online"]);

  cluster.cut([0]);
  await cluster.pass(20_000);
  await notes(page).put("flat/a", "rent");
  login.mockResolvedValue(null);
  await server.endSessions("ada");
  cluster.heal();
  await cluster.pass(20_000);
  expect([page.status.state, (await notes(server).get("flat/a")).value]).toEqual(["closed", undefined]);
  login.mockImplementation(() => issue());
  await cluster.restart(index);
  await cluster.pass(20_000);
  expect((await notes(server).get("flat/a")).value).toBe("rent");
});

test("a stateless grant is admitted with the stored scopes, and ends even if its issuer's clock is ahead", async () => {
  const { cluster, server } = await groups();
  await server.addScopes("ada", ["flat"]);
  const page = await cluster.add({ grant: await stateless(server, 60_000) });
  await page.ready();
  expect(scopesAt(page)).toEqual(["flat"]);
  await server.endSessions("ada");
  await cluster.pass(2_000);
  expect(page.status.guest!.access).toBe("expired");
});

test("if a stateless issuer's clock is behind, the page returns once that clock has passed the end", async () => {
  const { cluster, server } = await groups();
  const page = await cluster.add({ grant: () => stateless(server, -10_000) });
  await server.endSessions("ada");
  await cluster.pass(5_000);
  expect(page.status.guest!.connection).not.toBe("online");
  await cluster.pass(30_000);
  expect(page.status.guest!.connection).toBe("online");
});

test("issueGrant rejects invalid options, and never quotes the secret", () => {
  const valid = { cluster: "test", secret: "A".repeat(43), role: "user", expiresMs: 1_000 };
  expect(issueGrant({ ...valid, seeds: ["ws://a"] })).toMatchObject({ cluster: "test", seeds: ["ws://a"] });
  const faults = [{ user: undefined }, { cluster: undefined }, { role: "a b" }, { scopes: [] }, { expiresMs: 1e13 }];
  for (const fault of [...faults, { secret: undefined }, { secret: `${valid.secret}\n` }])
    expect(() => issueGrant({ ...valid, ...fault } as never)).toThrow(/^(?!.*AAAA).*No grant was issued/s);
});

test("renewGrant resolves with the new grant's rights, and says why it could not", async () => {
  const { cluster, server, signIn, issue } = await groups();
  const { page, login } = await signIn();
  login.mockImplementation(() => issue("ada", ["staff"]));
  await page.renewGrant();
  expect([scopesAt(page), page.can("write", "notes/staff/a")]).toEqual([["staff"], true]);

  login.mockRejectedValueOnce(new TypeError("Failed to fetch"));
  await expect(page.renewGrant()).rejects.toThrow(/the login failed .*Failed to fetch/);
  await cluster.pass(5_000);
  const revoked = await issue();
  await server.revoke({ grant: revoked.id });
  login.mockResolvedValueOnce(revoked);
  await expect(page.renewGrant()).rejects.toMatchObject(refusedAs("revoked"));
  await cluster.pass(5_000);
  cluster.cut([0]);
  const offline = page.renewGrant().catch(String);
  await cluster.pass(31_000);
  expect(await offline).toMatch(/no member has replied/);
  login.mockResolvedValue(null);
  await expect(page.renewGrant()).rejects.toThrow(/signed out/);
  await expect(server.renewGrant()).rejects.toThrow(/needs a login/);
});

test("a refused live list makes the page ask its login once, and starts if the new grant allows it", async () => {
  const { cluster, server, signIn, issue } = await groups();
  await notes(server).put("staff/a", "rota");
  const { page, login } = await signIn();
  login.mockImplementation(() => issue("ada", ["staff"]));
  const list = notes(page).live({ prefix: "staff/" });
  onTestFinished(list.subscribe(() => undefined));
  await expect(notes(page).get("other/a")).rejects.toMatchObject(refusedAs("rights"));
  await cluster.pass(2_000);
  expect([list.current.length, login.mock.calls.length]).toEqual([1, 2]);
});
