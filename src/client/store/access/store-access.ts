/** The part of the access API that every page loads. A member's calls are in the lazy chunk `member-calls.ts`. */

import type { AccessAction, Person, Store } from "../../api.ts";
import { AccessError } from "../../../base/errors.ts";
import { plainCopy } from "../../../base/plain-copy.ts";
import { personIn } from "../../../core/dynamo/protocol/person.ts";
import { InvalidArgumentError, TEXT, oneOf, parseArgument } from "../../../host/driver/arguments.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import type { StoreHost } from "../parts.ts";
import type { EraseHost } from "./erase-user.ts";

type MemberCall = "setRole" | "roles" | "grant" | "revoke";
type UserCall = "scopes" | "setScopes" | "addScopes" | "removeScopes" | "endSessions";
type AccessCalls = Pick<
  Store,
  MemberCall | UserCall | "usage" | "reclaim" | "eraseUser" | "guests" | "can" | "renewGrant"
>;

export const loadMemberCalls = onDemand("roles and grants", () => import("./member-calls.ts"));

const loadUsageCalls = onDemand("usage reports", () => import("./usage-calls.ts"));

const loadUserCalls = onDemand("scopes and sessions", () => import("./user-calls.ts"));

const NOTHING = "Nothing was changed.";
const ACTION = oneOf(
  ...(["read", "write", "list", "listen", "send", "presence"] satisfies AccessAction[]),
  ...(["read-table", "write-table", "read-document", "write-document"] satisfies AccessAction[]),
);

/**
 * Returns the person behind a guest's node id, such as the sender of a channel message. Returns undefined for a node
 * that has the secret. Members verify node ids, so a guest cannot appear as another person. Throws an
 * `InvalidArgumentError` unless `node` is a string.
 *
 * ```ts
 * import { personOf } from "tabring";
 *
 * store.channel<string>("chat").on((text, from) => console.log(personOf(from) ?? "the host", text));
 * ```
 */
export function personOf(node: string): Person | undefined {
  return personIn(parseArgument("The argument of personOf", node, TEXT, NOTHING));
}

function membersOnly(host: StoreHost, call: string): AccessError {
  const role = host.guest()?.grant.role;
  const kind = role === undefined ? "light client" : `guest with the role "${role}"`;
  return new AccessError(
    `Only a member can call \`${call}\`, but this store is a ${kind}. ` +
      `${NOTHING} Use a store that was opened with the secret and without \`light\`.`,
    { reason: "members-only", role, action: call },
  );
}

export function assertNotGuest(host: StoreHost, call: string): void {
  if (host.guest() !== undefined) throw membersOnly(host, call);
}

/** For requests that need a member. Otherwise a refused guest would be told only that no node is reachable. */
export function assertAdmitted(host: StoreHost): void {
  const verdict = host.parts().guest?.verdict;
  if (verdict === undefined) return;
  host.assertOpen();
  throw verdict;
}

export function assertAllowed(host: StoreHost, action: AccessAction, target: string, bytes?: number): void {
  const refusal = host.guest()?.refusal(action, target, bytes);
  if (refusal !== undefined) throw host.guest()!.reported(refusal);
}

export function accessCalls(host: StoreHost, store: EraseHost["store"]): AccessCalls {
  const assertMember = (call: string): void => {
    if (host.parts().light === true) throw membersOnly(host, call);
  };
  const lazy =
    (call: MemberCall) =>
    async (...given: unknown[]) => {
      assertMember(call);
      host.assertOpen();
      const [first, second, third] = plainCopy(given);
      return (await loadMemberCalls())[call]({ host, store }, first, second, third) as never;
    };
  const withSecret = (call: "usage" | "reclaim") => async (options: unknown) => {
    assertNotGuest(host, call);
    host.assertOpen();
    const given = plainCopy(options);
    return (await loadUsageCalls())[call](host, given) as never;
  };
  const ofUser = (call: UserCall) => async (user: unknown, scopes?: unknown) => {
    assertNotGuest(host, call);
    host.assertOpen();
    const given = plainCopy(scopes);
    return (await loadUserCalls())[call]({ host, store }, user, given) as never;
  };
  return {
    scopes: ofUser("scopes"),
    setScopes: ofUser("setScopes"),
    addScopes: ofUser("addScopes"),
    removeScopes: ofUser("removeScopes"),
    endSessions: ofUser("endSessions"),
    async renewGrant() {
      host.assertOpen();
      const renewing = host.guest()?.renewGrant();
      if (renewing !== undefined) return renewing;
      throw new InvalidArgumentError(
        `renewGrant needs a login. ${NOTHING} Open the store with a function as \`grant\`.`,
      );
    },
    usage: withSecret("usage"),
    reclaim: withSecret("reclaim"),
    async eraseUser(options) {
      assertNotGuest(host, "eraseUser");
      host.assertOpen();
      const given = plainCopy(options);
      return (await loadUsageCalls()).eraseUser({ host, store }, given);
    },
    setRole: lazy("setRole"),
    roles: lazy("roles"),
    grant: lazy("grant"),
    revoke: lazy("revoke"),
    guests() {
      assertMember("guests");
      const driver = host.driver();
      return plainCopy(driver.access?.guests().filter(({ node }) => driver.linkOf(node)) ?? []);
    },
    can(action, target) {
      parseArgument("The action of can", action, ACTION, NOTHING);
      parseArgument("The target of can", target, TEXT, NOTHING);
      const guest = host.guest();
      return guest === undefined || (guest.ended === undefined && guest.rights?.can(action, target) === true);
    },
  };
}
