import { type Group, nameOf } from "../shared/data.ts";
import { useAction } from "./action.tsx";
import { post } from "./session.ts";

const NEW_LINK = "The present invitation link will stop working.";

export function Members({ id, group, user }: { id: string; group: Group; user: string }) {
  const { run, isBusy, alert } = useAction();

  function remove(member: string) {
    const question = member === user ? `Leave ${group.name}?` : `Remove ${nameOf(member)}?`;
    const isLast = group.members.length === 1;
    const warning = isLast ? "You are its last member, so its expenses will be deleted." : NEW_LINK;
    if (confirm(`${question} ${warning}`)) run(() => post("groups/remove", { id, member }));
  }

  function replaceLink() {
    if (confirm(`Replace the link? ${NEW_LINK}`)) run(() => post("groups/new-link", { id }));
  }

  return (
    <section>
      <h3>Members</h3>
      <ul aria-label="Members">
        {group.members.map((member) => (
          <li key={member} className="row">
            <span>{nameOf(member)}</span>
            {(member === user || user === group.members[0]) && (
              <button disabled={isBusy} onClick={() => remove(member)}>
                {member === user ? "Leave" : "Remove"}
              </button>
            )}
          </li>
        ))}
      </ul>
      {alert}
      <label>
        Invitation link
        <input readOnly value={`${location.origin}/#${id}.${group.invitation}`} onFocus={(e) => e.target.select()} />
      </label>
      {user === group.members[0] && (
        <button disabled={isBusy} onClick={replaceLink}>
          Replace the link
        </button>
      )}
    </section>
  );
}
