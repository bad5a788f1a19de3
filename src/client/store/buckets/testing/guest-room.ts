/** For tests: members, and guests whose role can change and whose tabs go offline. */

import { onTestFinished, vi } from "vitest";
import type { GrantOptions, Live, Role, Store } from "../../../api.ts";
import { testCluster } from "../../../../testing.ts";

export const WRITER: Role = { read: ["class/"], write: ["notes/"] };
export const READER: Role = { read: ["class/", "notes/"] };

export const notes = (store: Store) => store.bucket<string>("notes");
export const denied = (reason: string, more: object = {}) => ({ name: "AccessError", reason, ...more });

export function subscribed<Source extends Live<unknown>>(live: Source): Source {
  onTestFinished(live.subscribe(() => undefined));
  return live;
}

export async function guestRoom(role = WRITER, size = 1) {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const cluster = await testCluster(size, { w: Math.min(size, 2) });
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const member = cluster.stores[0]!;
  const setRole = (next: Role) => member.setRole("pupil", next).then(() => cluster.pass(500));
  const issue = (options: Partial<GrantOptions> = {}) =>
    member.grant({ role: "pupil", expiresMs: 3_600_000, ...options });
  await setRole(role);
  const grant = await issue();
  return {
    cluster,
    member,
    grant,
    warn,
    setRole,
    issue,
    ada: await cluster.add({ grant }),
    /** Cuts all guests off from the members, and waits until they notice. */
    disconnect: async (): Promise<void> => {
      const all = [...cluster.stores.keys()];
      cluster.cut(all.slice(0, size), all.slice(size));
      await cluster.pass(20_000);
    },
    reconnect: async (passMs = 20_000): Promise<void> => {
      cluster.heal();
      await cluster.pass(passMs);
    },
  };
}
