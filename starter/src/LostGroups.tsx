/** Tells the user about each group that is no longer theirs, because it would otherwise vanish without a word. */

import { useEffect, useState } from "react";
import { useValue } from "tabring/react";
import type { Group } from "../shared/data.ts";

export function LostGroups({ ids }: { ids: readonly string[] }) {
  const [known, setKnown] = useState(ids);
  if (ids.some((id) => !known.includes(id))) setKnown([...new Set([...known, ...ids])]);
  const dismiss = (id: string) => setKnown(known.filter((other) => other !== id));
  return known.map((id) => <Membership key={id} id={id} isLost={!ids.includes(id)} onDismiss={() => dismiss(id)} />);
}

function Membership({ id, isLost, onDismiss }: { id: string; isLost: boolean; onDismiss: () => void }) {
  // A former member cannot read the group's name, so it is kept from before.
  const [name, setName] = useState("a group");
  if (!isLost) return <NameReader id={id} onName={setName} />;
  return (
    <section className="card row" aria-label="Former group">
      <span>
        You are no longer a member of <bdi>{name}</bdi>.
      </span>
      <button onClick={onDismiss}>Dismiss</button>
    </section>
  );
}

function NameReader({ id, onName }: { id: string; onName: (name: string) => void }) {
  const name = useValue<Group>("groups", id)[0]?.name;
  useEffect(() => void (name && onName(name)), [name, onName]);
  return null;
}
