/**
 * A guest's key, person and current grant, kept in step with the browser's keyring. The person never changes, because
 * the store's cache and outbox belong to it. If the keyring fails, the credentials keep working from memory.
 */

import type { Login } from "../../api.ts";
import { fromHex, toHex } from "../../../base/bytes.ts";
import { AccessError } from "../../../base/errors.ts";
import type { Person } from "../../../core/dynamo/protocol/person.ts";
import { isPlain } from "../../../host/driver/arguments.ts";
import { type GrantContents, personOfKey, readGrant } from "../../../host/wire/grant.ts";
import {
  type Keyring,
  type KeyringEntry,
  type KeyringRecord,
  entryNamed,
  termsText,
  withEntry,
  withPerson,
} from "./keyring.ts";

export interface ParsedGrant extends GrantContents {
  readonly text: string;
}

export interface CredentialOptions {
  readonly grant: string | Login;
  readonly keyring: Keyring;
  /** If false, a login's grant is not stored for offline starts. */
  readonly cache: boolean;
  readonly random: (bytes: number) => Uint8Array;
}

/** Accepts a grant, or an object that has one. The grant is not verified: only members can do that. */
export function parseGrant(given: unknown): ParsedGrant | undefined {
  const text = isPlain(given) ? given["grant"] : given;
  const contents = typeof text === "string" ? readGrant(text) : undefined;
  return contents && { ...contents, text: text as string };
}

export class Credentials {
  readonly key: Uint8Array;
  readonly person: Person;
  readonly login: Login | undefined;
  /**
   * Where the grants come from, and whether they name a user. Only a "user-login" is known to be its person before a
   * member has checked the grant. A "link" and a "login" are this browser's person, whoever sits at it.
   */
  readonly kind: "link" | "login" | "user-link" | "user-login";
  grant: ParsedGrant;
  /** False if the last change could not be stored. */
  isRemembered = false;
  /** True once `forgetCluster` is known to have deleted these credentials. */
  isForgotten = false;
  /** The message of the login's last error, until a call succeeds. */
  loginFailure: string | undefined;
  readonly #cache: boolean;
  readonly #keyring: Keyring | undefined;
  #record: KeyringRecord;
  #saving: Promise<void> = Promise.resolve();
  #changes = 0;

  private constructor(
    grant: ParsedGrant,
    record: KeyringRecord,
    options: Partial<CredentialOptions>,
    kind?: Credentials["kind"],
  ) {
    this.key = fromHex(record.key)!;
    this.person = grant.person ?? personOfKey(this.key);
    this.login = typeof options.grant === "function" ? options.grant : undefined;
    this.kind = kind ?? `${grant.person === undefined ? "" : "user-"}${this.login ? "login" : "link"}`;
    this.grant = grant;
    this.#cache = options.cache === true;
    this.#keyring = options.keyring;
    this.#record = record;
  }

  /** Rejects with an `AccessError` if there is no usable grant, or with the login's error if none was stored. */
  static async open(options: CredentialOptions): Promise<Credentials> {
    const { keyring, ...withoutKeyring } = options;
    const { grant, loginFailure } = await firstGrant(options);
    const fresh = { key: toHex(options.random(32)), persons: [], entries: [] };
    const stored = await keyring.open(fresh).catch(() => undefined);
    const credentials = new Credentials(grant, stored ?? fresh, stored ? options : withoutKeyring);
    credentials.loginFailure = loginFailure;
    if (credentials.login !== undefined && loginFailure === undefined) void credentials.saveLogin(grant);
    await credentials.#save((record) => withPerson(record, credentials.person));
    return credentials;
  }

  get entry(): KeyringEntry {
    const { text, person, role, scopes } = this.grant;
    // A user gets a new grant at every visit, so the grant itself would not find the rights of the previous one.
    return entryNamed(this.#record, person === undefined ? text : JSON.stringify([person, role, scopes]));
  }

  /** The grant for the next handshake. */
  get presented(): string {
    return this.entry.personalGrant ?? this.grant.text;
  }

  /** The grant that the guest may pass on, if any. Whoever holds a personal grant is that person. */
  get shareable(): string | undefined {
    return this.login === undefined && this.grant.person === undefined ? this.grant.text : undefined;
  }

  isOwn({ person = personOfKey(this.key) }: ParsedGrant): boolean {
    return person === this.person;
  }

  /** A copy that never calls the login and stores nothing, for delivering the outbox after the user has signed out. */
  detached(): Credentials {
    return new Credentials(this.grant, this.#record, {}, this.kind);
  }

  saveEntry(change: Omit<KeyringEntry, "name">): Promise<void> {
    const { name } = this.entry;
    return this.#save((record) => withEntry(record, { ...change, name }));
  }

  /** Stores the login's result for offline starts, even if it belongs to another person. */
  saveLogin(grant: ParsedGrant | null): Promise<void> {
    return this.#save((record) => ({ ...record, login: this.#cache ? grant?.text : undefined }));
  }

  /** The terms that members last confirmed to this person for a role and scopes, given as `termsText`. */
  confirmed(text: string): KeyringEntry["terms"] {
    return this.#record.entries.find(({ terms }) => terms?.person === this.person && termsText(terms) === text)?.terms;
  }

  /** Deletes this person's grants and rights. The key stays, because the outboxes of other links depend on it. */
  forget(): Promise<void> {
    const [own, { name }] = [termsText(this.grant), this.entry];
    const isOwn = ({ terms }: KeyringEntry) =>
      terms?.person === this.person && (this.grant.person !== undefined || termsText(terms) === own);
    return this.#save((record) => {
      const login = parseGrant(record.login);
      return {
        ...record,
        login: login && this.kind !== "link" && this.isOwn(login) ? undefined : record.login,
        entries: record.entries.filter((entry) => entry.name !== name && !isOwn(entry)),
      };
    });
  }

  /** Loads what other tabs have stored. */
  reload(): Promise<void> {
    return this.#save((record) => record);
  }

  /** Resolves when the changes so far have been stored or have failed. */
  flush(): Promise<void> {
    return this.#saving;
  }

  /** The change takes effect in memory immediately. Never rejects. */
  #save(change: (record: KeyringRecord) => KeyringRecord): Promise<void> {
    const { key } = (this.#record = change(this.#record));
    const count = ++this.#changes;
    return (this.#saving = this.#saving.then(async () => {
      if (this.#keyring === undefined) return;
      try {
        // A record with another key was created after `forgetCluster`, and belongs to the browser's next user.
        const stored = await this.#keyring.update((record) => (record.key === key ? change(record) : record));
        this.isRemembered = stored?.key === key;
        if (stored?.key !== key) this.isForgotten = true;
        else if (count === this.#changes) this.#record = stored;
      } catch {
        this.isRemembered = false;
      }
    }));
  }
}

/**
 * Waits for the login however long it takes. Falling back to the stored grant after a timeout would show the previous
 * user's cache to a new user on a slow network.
 */
async function firstGrant(options: CredentialOptions): Promise<{ grant: ParsedGrant; loginFailure?: string }> {
  const { grant: source, keyring } = options;
  let answer: unknown;
  try {
    answer = typeof source === "string" ? source : await source();
  } catch (error) {
    const stored = await keyring.update((record) => record).catch(() => undefined);
    const grant = options.cache ? parseGrant(stored?.login) : undefined;
    if (grant === undefined) throw error;
    return { grant, loginFailure: String(error) };
  }
  const grant = parseGrant(answer);
  if (grant !== undefined) return { grant };
  if (answer === null) await keyring.update((record) => ({ ...record, login: undefined })).catch(() => undefined);
  const [what, remedy] =
    typeof source === "string"
      ? ["The option `grant` is not a complete grant.", "Pass the `grant` that `store.grant` returned."]
      : answer === null
        ? ["The login reported that nobody is signed in.", "Sign in, then open the store again."]
        : ["The login did not return a grant.", "Return the result of `store.grant`, or null if nobody is signed in."];
  throw new AccessError(`${what} Nothing was opened. ${remedy}`, { reason: "invalid-grant" });
}
