/** For tests: users with a login, whose role gives them everything of their groups. */

import { onTestFinished, vi } from "vitest";
import type { Login, Role, Store } from "../../../api.ts";
import { testCluster } from "../../../../testing.ts";

const USER: Role = {
  write: ["notes/{scope}/", "photos/*/{scope}/"],
  channels: { listen: ["chat/{scope}"], send: ["chat/{scope}"] },
  tables: { write: ["orders/{scope}"] },
  documents: { write: ["{scope}"] },
  presence: ["{scope}"],
};

export const notes = (store: Store) => store.bucket<string>("notes");
export const scopesAt = (guest: Store) => guest.status.guest!.scopes;

export async function groups(size = 1, parameters: { n?: number; r?: number } = {}) {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const cluster = await testCluster(size, { w: Math.min(size, parameters.n ?? 2), ...parameters });
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const server = cluster.stores[0]!;
  await server.setRole("user", USER);
  const issue = (user = "ada", scope: string[] = []) =>
    cluster.stores[0]!.grant({ role: "user", user, scope, expiresMs: 3_600_000 });
  const signIn = async (user = "ada") => {
    const login = vi.fn<Login>(() => issue(user));
    const page = await cluster.add({ grant: login });
    await page.ready();
    return { page, login, index: cluster.stores.indexOf(page) };
  };
  return { cluster, server, issue, signIn };
}
