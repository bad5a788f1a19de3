/** Notifies the operator when the cluster's roles do not fit this server's `checks`. */

import type { RoleEntry } from "../../core/extensions/access/guest-protocol.ts";
import { type ValueChecks, hasCheck, unrequiredChecks } from "../../core/extensions/access/value-checks.ts";
import type { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";

/** Roles change without an event. The first look also leaves a program time to set its roles after the start. */
const LOOK_EVERY_MS = 1_000;

/** Returns a function that stops the notices. */
export function noticeChecks(store: TabringStore, checks: ValueChecks, notice: (text: string) => void): () => void {
  const [host] = store[INTERNALS];
  let last: { roles?: readonly RoleEntry[]; texts: string[] } = { texts: [] };
  const timer = setInterval(() => {
    if (store.status.state === "closed") return;
    const { access } = host.driver();
    const roles = access?.list.roles;
    if (roles === undefined || roles === last.roles) return;
    const texts = roles.flatMap((entry) => noticesOf(entry, checks));
    for (const text of texts) if (!last.texts.includes(text)) notice(text);
    last = { roles, texts };
  }, LOOK_EVERY_MS);
  timer.unref();
  return () => clearInterval(timer);
}

function noticesOf({ name, role }: RoleEntry, checks: ValueChecks): string[] {
  const lacking = (role.checked ?? []).filter((each) => !hasCheck(checks, each));
  return [
    ...lacking.map(
      (each) =>
        `The role "${name}" requires the check of "${each}", which this server lacks, so it accepts no such write. ` +
        "Guests keep those writes on their devices. Start the server with that check in `checks`.",
    ),
    ...unrequiredChecks(role, checks).map(
      (each) =>
        `The role "${name}" can write to "${each}" but does not list it in \`checked\`. This server checks those ` +
        "writes, but a member without the check accepts them. Call `setRole` on this server again.",
    ),
  ];
}
