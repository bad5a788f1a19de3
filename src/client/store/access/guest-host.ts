/** What the buckets, channels, tables and bindings of a guest's store know about the guest. */

import type { Login } from "../../api.ts";
import type { AccessError } from "../../../base/errors.ts";
import type { Person } from "../../../core/dynamo/protocol/person.ts";
import type { AccessAction, Rights } from "../../../core/extensions/access/rights.ts";
import type { OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { LoginDoubt } from "./login-doubt.ts";

/** Whom a login reports, compared with a store's person. "unknown" if the login fails. */
export type LoginAnswer = "same" | "other" | "nobody" | "unknown";

/** A store keeps the same `GuestHost`, and the same person, until it is closed permanently. */
export interface GuestHost {
  readonly person: Person;
  /** The role and scopes in the current grant. A login can change both. */
  readonly grant: { readonly role: string; readonly scopes: readonly string[] };
  /** The last rights that a member confirmed, possibly during an earlier visit. Undefined if none ever has. */
  readonly rights: Rights | undefined;
  /** Set once access is revoked or has expired. An expired grant that a login can renew does not count. */
  readonly ended: AccessError | undefined;
  /** Holds writes back while the user may have changed. Undefined unless the guest has a login. */
  readonly doubt: LoginDoubt | undefined;
  /** True before the first admission, and without a cache. Writes are then not saved on the device. */
  readonly lacksOutbox: boolean;
  /** Why members would refuse this action: `ended`, the rights or the size. Unknown rights refuse nothing. */
  refusal(action: AccessAction, target: string, bytes?: number): AccessError | undefined;
  /** Returns a refusal that the application is about to get, and asks the login whether it has a wider grant. */
  reported<Refusal extends Error | undefined>(refusal: Refusal): Refusal;
  /** See `Store.renewGrant`. Undefined if there is no login. */
  renewGrant(): Promise<void> | undefined;
  /** Whether this tab may show an outbox entry, which another link of its person may have written. */
  mayShow(entry: { readonly key: string; readonly origin?: { readonly terms: string } }): boolean;
  /** Maps an operation id to one that this guest may use. Deterministic and idempotent; keeps the SINGLE_USE suffix. */
  operation(id: string): OperationId;
  /** Asks a login, by default the store's own, who is signed in, and closes the store if its person has gone. */
  checkLogin(login?: Login): Promise<LoginAnswer>;
  /** Calls the listener, never during a step of the node, after `rights` or `ended` has changed. */
  onChange(listener: () => void): () => void;
}
