/** Lists the groups, or shows one. The address names the open group as `#id`; an invitation is `#id.code`. */

import { lazy, type ReactNode, Suspense, useSyncExternalStore } from "react";
import { useStatus, useValue } from "tabring/react";
import type { Group } from "../shared/data.ts";
import { Invitation, NewGroup } from "./Joining.tsx";
import { LostGroups } from "./LostGroups.tsx";
import { Members } from "./Members.tsx";

// TanStack DB is large, and the first pages do not need it.
const Expenses = lazy(() => import("./Expenses.tsx"));

function onHashChange(listener: () => void) {
  addEventListener("hashchange", listener);
  return () => removeEventListener("hashchange", listener);
}

/** `children` appear below the list of groups. */
export function Groups({ user, children }: { user: string; children: ReactNode }) {
  // The user's scopes are the ids of their groups. They are live, and the device remembers them.
  const ids = useStatus().guest?.scopes ?? [];
  const [wanted = "", invitation] = useSyncExternalStore(onHashChange, () => location.hash.slice(1)).split(".");
  return (
    <>
      <LostGroups ids={ids} />
      {ids.includes(wanted) ? (
        <OpenGroup key={wanted} id={wanted} user={user} />
      ) : (
        <>
          {invitation && <Invitation key={invitation} id={wanted} invitation={invitation} />}
          <h2>Your groups</h2>
          {ids.length === 0 && <p>Create a group, or open an invitation.</p>}
          <ul aria-label="Groups">
            {ids.map((id) => (
              <GroupLink key={id} id={id} />
            ))}
          </ul>
          <NewGroup />
          {children}
        </>
      )}
    </>
  );
}

function GroupLink({ id }: { id: string }) {
  const [group] = useValue<Group>("groups", id);
  return (
    <li>
      <a className="card" href={`#${id}`}>
        {group?.name ?? "…"}
      </a>
    </li>
  );
}

function OpenGroup({ id, user }: { id: string; user: string }) {
  const [group] = useValue<Group>("groups", id);
  return (
    <>
      <a href="#">‹ Your groups</a>
      <h2>{group?.name ?? "…"}</h2>
      <Suspense>
        <Expenses group={id} members={group?.members ?? []} user={user} />
      </Suspense>
      {group && <Members key={group.invitation} id={id} group={group} user={user} />}
    </>
  );
}
