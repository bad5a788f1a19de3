/** Notifies the operator when the cluster's roles and members do not fit this server's `checks`. */

import type { RoleEntry } from "../../core/extensions/access/guest-protocol.ts";
import { QUOTAS_SINCE } from "../../core/extensions/access/usage-message.ts";
import { type ValueChecks, hasCheck, unrequiredChecks } from "../../core/extensions/access/value-checks.ts";
import { type View, hasDeparted } from "../../core/dynamo/membership/membership.ts";
import type { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";

/** Roles change without an event. The first look also leaves a program time to set its roles after the start. */
const LOOK_EVERY_MS = 1_000;

/** Returns a function that stops the notices. */
export function noticeChecks(store: TabringStore, checks: ValueChecks, notice: (text: string) => void): () => void {
  const [host] = store[INTERNALS];
  let last: { roles?: readonly RoleEntry[]; view?: View | undefined; texts: string[] } = { texts: [] };
  const timer = setInterval(() => {
    if (store.status.state === "closed") return;
    const { access, view } = host.driver();
    const roles = access?.list.roles;
    if (roles === undefined || (roles === last.roles && view === last.view)) return;
    const texts = roles.flatMap((entry) => noticesOf(entry, checks, view));
    for (const text of texts) if (!last.texts.includes(text)) notice(text);
    last = { roles, view, texts };
  }, LOOK_EVERY_MS);
  timer.unref();
  return () => clearInterval(timer);
}

function noticesOf({ name, role }: RoleEntry, checks: ValueChecks, view: View | undefined): string[] {
  const lacking = (role.checked ?? []).filter((each) => !hasCheck(checks, each));
  const members = role.checked === undefined ? [] : (view?.members ?? []);
  const older = members.filter((member) => !hasDeparted(member) && member.protocolMax < QUOTAS_SINCE);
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
    ...older.map(
      ({ node }) =>
        `The member ${node.slice(0, 6)} runs an older release that cannot check values, so it gives the role ` +
        `"${name}" no rights. Reload or upgrade it.`,
    ),
  ];
}
