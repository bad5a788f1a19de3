/** Names the user's expenses that have a conflict. Their rows offer the choice, but the user may be on another page. */

import { useEffect, useState } from "react";
import { conflictsOf } from "tabring/crdt";
import { useBucket, useLive, useStatus, useStore } from "tabring/react";
import { EXPENSES } from "../shared/data.ts";

export function HiddenChanges() {
  const store = useStore();
  const { guest, person } = useStatus();
  // The event only says where to look. What is shown follows the data, so it ends wherever the user chooses.
  const [groups, setGroups] = useState<readonly string[]>([]);
  useEffect(
    () =>
      store.on("conflict", ({ bucket, name }) => {
        if (bucket === "expenses") setGroups((known) => [...new Set([...known, name.split("/")[0]!])]);
      }),
    [store],
  );
  return groups
    .filter((group) => guest?.scopes.includes(group))
    .map((group) => <InGroup key={group} group={group} person={person} />);
}

function InGroup({ group, person }: { group: string; person: string | undefined }) {
  const titles = useLive(useBucket("expenses", EXPENSES).live({ prefix: `${group}/` }))
    .filter(({ key }) => key.startsWith(`${group}/${person}/`))
    .filter(({ value, revived }) => revived ?? Object.keys(conflictsOf(value)).length > 0)
    .map(({ value }) => value.title);
  if (titles.length === 0) return null;
  return (
    <p role="alert">
      Another device has also changed <bdi>{titles.join(", ")}</bdi>. <a href={`#${group}`}>Choose in the list.</a>
    </p>
  );
}
