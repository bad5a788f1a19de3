/**
 * Deletes a document. Its pieces cannot be removed atomically, and some of them without the others are not a usable
 * document. A deletion therefore has three steps:
 *
 * 1. A quorum stores the marker `deleting@N`. From then on, providers ignore all generations before N.
 * 2. The keys of those generations are removed.
 * 3. The marker `deleted@N` records that this is done. Older pieces that appear afterwards are orphans (`orphans.ts`).
 */

import type { Bucket, Store } from "../../api.ts";
import { IncompleteListError, OverloadedError, TabringError } from "../../../base/errors.ts";
import { composed, spellingsOf } from "../../../base/spellings.ts";
import { soleServerQuorum } from "../../../core/dynamo/membership/sole-server.ts";
import { parseArgument, rejectOptions } from "../../../host/driver/arguments.ts";
import { REQUEST_MS, pause } from "../../offline/kept-requests.ts";
import { extensionHost } from "../../store/extension-host.ts";
import { MARKER } from "../../values/document-keys.ts";
import { NAME, PIECES, generationOf, latestGeneration, prefixOf, suffixOf } from "./pieces.ts";

const NOTHING = "Nothing was deleted.";
const DELETES_AT_ONCE = 8;
const OVERLOADED_PAUSE_MS = 1_000;

/** For each store, its running deletions and the names of their documents. */
const pendingDeletions = new WeakMap<object, Map<Promise<void>, string>>();

/** The document of a provider was deleted or reset. The provider has stopped, and its `Y.Doc` is unchanged. */
export class DocumentDeletedError extends TabringError {
  /** The name of the document. */
  readonly document: string;
  constructor(document: string) {
    super(
      "document-deleted",
      `The document ${JSON.stringify(document)} was deleted or reset by a restore, so this provider saves no more ` +
        "changes. Its Y.Doc still has the content and all edits. To keep them, create a new provider for that Y.Doc; " +
        "to load only what is stored now, use a new Y.Doc.",
    );
    this.document = document;
  }
}

/**
 * Deletes everything that is stored for a Yjs document, on all nodes. Providers that have it open stop and emit
 * `deleted`. A provider that is created after the call starts an empty document under the same name.
 *
 * Rejects with an `IncompleteListError`, and deletes nothing, if too few nodes are reachable. A guest gets an
 * `AccessError` unless it may write the document. After any other error the document is either intact or entirely
 * deleted; call the function again.
 *
 * A page that has the document in its cache gets `deleted` once at its next visit, and its `synced` rejects; open the
 * document again with a new `Y.Doc`. A copy in another provider, such as y-indexeddb, is stored again when it is next
 * loaded, so delete it too. Two small marker keys remain.
 *
 * Edits from a closed page's outbox become orphans, which providers of that name report with the event `orphaned`. So
 * do the edits of a device that starts a document offline, or closes before it has loaded, without knowing that the
 * name was once deleted. An orphan is readable only together with the content that it was made in.
 *
 * A restore brings a deleted document back. With `existing: "replace"` it resets a changed one, as does a rewind of the
 * bucket `$yjs`. For providers, a reset is a deletion that is followed by the earlier content.
 *
 * ```ts
 * await deleteDocument(store, "last year's minutes");
 * ```
 */
export async function deleteDocument(store: Store, name: string): Promise<void> {
  rejectOptions("deleteDocument", arguments[2]);
  const host = extensionHost(store, "deleteDocument");
  parseArgument("The document's name", name, NAME, NOTHING);
  const refusal = host.guest()?.refusal("write-document", name);
  if (refusal !== undefined) throw refusal;
  const spellings = spellingsOf(name).filter((each) => host.guest()?.refusal("write-document", each) === undefined);
  const deleting = deleteSpellings(store, spellings);
  const pending = pendingDeletions.get(host) ?? new Map<Promise<void>, string>();
  pendingDeletions.set(host, pending.set(deleting, composed(name)));
  return deleting.finally(() => pending.delete(deleting));
}

/** A new provider waits for this, or an earlier call would delete what is typed into it. Undefined if none runs. */
export function earlierDeletions(host: object, name: string): Promise<unknown> | undefined {
  const own = [...(pendingDeletions.get(host) ?? [])].flatMap(([call, each]) =>
    each === composed(name) ? [call] : [],
  );
  return own.length === 0 ? undefined : Promise.allSettled(own);
}

async function deleteSpellings(store: Store, spellings: readonly string[]): Promise<void> {
  const keys = await Promise.all(spellings.map((each) => allKeys(store, each, NOTHING)));
  for (const [i, each] of spellings.entries())
    if (i === 0 || keys[i]!.length > 0) await startGeneration(store, each, latestGeneration(keys.flat()) + 1);
}

/** Deletes all generations before this one. It is idempotent, so any writer can finish an interrupted deletion. */
export async function startGeneration(store: Store, name: string, generation: number): Promise<void> {
  await mark(store, markerOf(name, "deleting", generation));
  const found = await allKeys(store, name, "The document is deleted, but its data has not been removed yet.");
  const keys = found.map(({ key }) => key).filter((key) => generationOf(key) < generation);
  await removeKeys(store, keys);
  await mark(store, markerOf(name, "deleted", generation));
}

export function markerOf(name: string, step: "deleting" | "deleted", generation: number): string {
  return prefixOf(name) + step + suffixOf(generation);
}

export async function removeKeys(store: Store, keys: readonly string[]): Promise<void> {
  const bucket = keysIn(store);
  // A guest's requests are rate-limited, so concurrent ones would only time each other out.
  const step = store.status.person === undefined ? DELETES_AT_ONCE : 1;
  for (let at = 0; at < keys.length; at += step)
    await Promise.all(keys.slice(at, at + step).map((key) => bucket.delete(key)));
}

/** Bypasses the bucket, which would show the marker to this page's providers before a quorum has accepted it. */
async function mark(store: Store, key: string): Promise<void> {
  const host = extensionHost(store, "deleteDocument");
  const endsAt = host.silence().now() + REQUEST_MS;
  for (;;)
    try {
      const quorum = soleServerQuorum(host.files().device.contact.view);
      const { context } = await store.get(`$yjs/${key}`, quorum && { r: quorum });
      return void (await store.put(`$yjs/${key}`, MARKER, { context, ...(quorum && { w: quorum }) }));
    } catch (error) {
      // Removing the pieces can use up a guest's rate limit.
      if (!(error instanceof OverloadedError) || host.silence().now() > endsAt) throw error;
      await pause(host, OVERLOADED_PAUSE_MS, host.over);
    }
}

async function allKeys(store: Store, name: string, outcome: string): Promise<readonly { readonly key: string }[]> {
  const incomplete = (unreached: readonly string[]) =>
    Object.assign(new IncompleteListError("$yjs", unreached), {
      message:
        `Too few nodes replied to find all of the document ${JSON.stringify(name)}. ${outcome} ` +
        "Retry when this device is online and the nodes that hold the data are open.",
    });
  const found = await keysIn(store)
    .list({ prefix: prefixOf(name) })
    .catch((error: unknown) => {
      throw error instanceof IncompleteListError ? incomplete(error.unreached) : error;
    });
  if (!found.complete) throw incomplete(found.unreached ?? []);
  return found;
}

/** Ignores the values, so that a corrupt document can be deleted too. */
function keysIn(store: Store): Bucket<boolean> {
  const codec = { encode: () => MARKER, decode: () => true };
  return store.bucket<boolean>("$yjs", { ...PIECES, codec, reconcile: () => true });
}
