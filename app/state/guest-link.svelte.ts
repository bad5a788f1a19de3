/**
 * The guest link of a class or a cart. The cluster does not list its grants, so they are stored in the bucket `links`,
 * which no guest can read. Every page with the secret therefore shows the same link, and can end it.
 *
 * Two pages may issue a link concurrently. The record keeps both, and ending the link revokes both. Expired links are
 * dropped when the next one is issued.
 */

import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import * as v from "valibot";
import type { Bucket, GrantOptions, Store } from "../../src/client/api.ts";
import { type AccessCalls, accessCallsOf } from "../../src/client/bindings/access-relay.ts";
import { jsonOf } from "./records.ts";

export const DAY_MS = 86_400_000;

const linkSchema = v.object({ grant: v.string(), expiresAt: v.number(), isEnded: v.boolean() });
type Link = v.InferOutput<typeof linkSchema>;

/** The union, oldest first. A link that has ended in one version stays ended. */
function mergeLinks(versions: readonly Link[][]): Link[] {
  const links = new Map<string, Link>();
  for (const link of versions.flat()) if (links.get(link.grant)?.isEnded !== true) links.set(link.grant, link);
  return [...links.values()].sort((a, b) => a.expiresAt - b.expiresAt || (a.grant < b.grant ? -1 : 1));
}

export class GuestLink {
  readonly #access: AccessCalls;
  readonly #bucket: Bucket<Link[]>;
  readonly #key: string;
  #links: Link[] = $state.raw([]);

  constructor(store: Store, name: string, signal: AbortSignal) {
    const codec = jsonOf("list of links", v.array(linkSchema));
    this.#access = accessCallsOf(store);
    this.#bucket = store.bucket("links", { codec, reconcile: mergeLinks, offline: "keep" });
    // A new secret ends all grants, so each secret has its own record.
    this.#key = `${name}/${bytesToHex(sha256(utf8ToBytes(`links ${store.invite.secret}`))).slice(0, 8)}`;
    const stop = this.#bucket.live(this.#key).subscribe((links) => this.#take(links));
    signal.addEventListener("abort", stop);
  }

  /** The link to hand out. It is the newest one, because a link is renewed before it expires. */
  get current(): Link | undefined {
    return this.#links.filter(({ isEnded, expiresAt }) => !isEnded && expiresAt > Date.now()).at(-1);
  }

  get isEnded(): boolean {
    return this.#links.length > 0 && this.#links.every(({ isEnded }) => isEnded);
  }

  async #read(): Promise<void> {
    this.#take((await this.#bucket.get(this.#key)).value);
  }

  /** Issues a link, unless the current one is valid for another day. */
  async ensure(options: GrantOptions, { unlessEnded = false } = {}): Promise<void> {
    await this.#read();
    if ((unlessEnded && this.isEnded) || (this.current?.expiresAt ?? 0) > Date.now() + DAY_MS) return;
    const { grant } = await this.#access.grant(options);
    // The page compares this time with its own clock. A server without internet access may be far behind that clock.
    const link = { grant, expiresAt: Date.now() + options.expiresMs, isEnded: false };
    await this.#save((known) => [...known.filter((each) => each.expiresAt + DAY_MS > Date.now()), link]);
  }

  /** Returns the number of members that have not confirmed. The record changes last, so it never claims too much. */
  async end({ keepGuests }: { readonly keepGuests: boolean }): Promise<number> {
    await this.#read();
    const open = this.#links.filter(({ isEnded }) => !isEnded);
    const reports = await Promise.all(open.map(({ grant }) => this.#access.revoke({ grant, keepGuests })));
    await this.#save((known) => mergeLinks([known, open.map((link) => ({ ...link, isEnded: true }))]));
    return new Set(reports.flatMap(({ unconfirmed }) => unconfirmed)).size;
  }

  async #save(change: (known: Link[]) => Link[]): Promise<void> {
    this.#take((await this.#bucket.update(this.#key, (known = []) => change(known))).value);
  }

  #take(links: Link[] = []): void {
    this.#links = mergeLinks([this.#links, links]);
  }
}
