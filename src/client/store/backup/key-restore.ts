/**
 * Writes the keys and documents of an archive, and counts the outcomes.
 *
 * Limit: SKIPPED_MAX skipped keys are reported by name.
 */

import type { ArchiveManifestInfo, RestoreCounts, RestoreOptions, SkippedKey, Store, UnfitKey } from "../../api.ts";
import { soleServerQuorum } from "../../../core/dynamo/membership/sole-server.ts";
import { IncompleteListError, InvalidKeyError, TabringError } from "../../../base/errors.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Sibling } from "../../../core/dynamo/replica/dvvset.ts";
import { type ArchiveRecord, restoredOperation } from "../../../host/wire/archive.ts";
import { RECEIPTS } from "../../values/reaction-receipts.ts";
import { compareAge } from "../../values/version-order.ts";
import { clientKey } from "../canary.ts";
import type { StoreHost } from "../parts.ts";
import { WRITE_CONCURRENCY, bytesOf, forEachConcurrently } from "./bulk-work.ts";
import { DOCUMENTS, planDocument } from "./restored-document.ts";
import { planRestore } from "./restored-key.ts";
import type { PersonsPlan } from "./restored-persons.ts";
import { keepingEndedSessions, targetIn } from "./restored-user.ts";
import { actorFor, overwrite, withWritersOf } from "./rewritten-versions.ts";

const SKIPPED_MAX = 10_000;
/** More writes share a flush of the disk. Large ones would only wait for the link, and could time out on a slow one. */
const SMALL_CONCURRENCY = 64;
const SMALL_BYTES = 4_096;
const KEYS_ONLY = { codec: { encode: () => new Uint8Array(), decode: () => true }, reconcile: () => true };

type Outcome = "written" | "brought-back" | "unchanged" | "erased" | (SkippedKey | UnfitKey)["reason"];
type KeyOptions = RestoreOptions & Pick<PersonsPlan, "translateTo">;
type Target = ArchiveRecord & { readonly target: string };
type Writable<Fields> = { -readonly [Name in keyof Fields]: Writable<Fields[Name]> };

export function isClientKey(key: string): key is Key {
  try {
    return clientKey(key) === key;
  } catch (error) {
    if (error instanceof InvalidKeyError) return false;
    throw error;
  }
}

export class KeyRestore {
  readonly counts: Writable<RestoreCounts> = {
    ...{ keys: 0, written: 0, broughtBack: 0, unchanged: 0, kept: 0, versions: 0 },
    keptBecause: { changed: 0, deleted: 0, expired: 0 },
  };
  readonly skipped: SkippedKey[] = [];
  readonly unfit: UnfitKey[] = [];
  /** Whether a write has been sent. */
  hasBegun = false;
  readonly #host: StoreHost;
  readonly #store: Pick<Store, "bucket">;
  readonly #archive: ArchiveManifestInfo;
  readonly #options: KeyOptions;
  readonly #onProgress: () => void;

  constructor(
    host: StoreHost,
    store: Pick<Store, "bucket">,
    archive: ArchiveManifestInfo,
    options: KeyOptions,
    onProgress: () => void,
  ) {
    this.#host = host;
    this.#store = store;
    this.#archive = archive;
    this.#options = options;
    this.#onProgress = onProgress;
  }

  /** `ofChanged` are the pieces of a changed document. One that is missing was compacted, and need not come back. */
  restoreKeys(records: readonly Target[], ofChanged?: ReadonlySet<Key>): Promise<void> {
    const most = records.every((record) => bytesOf(record) <= SMALL_BYTES) ? SMALL_CONCURRENCY : WRITE_CONCURRENCY;
    const restore = async (record: Target, signal: AbortSignal): Promise<void> => {
      const isOfChanged = ofChanged?.has(record.key) === true;
      const isPart = this.#archive.partialKeys?.includes(record.key) === true;
      const options: RestoreOptions = {
        ...this.#options,
        ...(isOfChanged && { deleted: "keep" }),
        // The present siblings may be the ones that the archive lacks.
        ...(isPart && { existing: "keep" }),
      };
      const outcome = await this.#restoreKey(record, options, signal);
      if (isPart) this.#count(record.target, "too-large");
      else this.#count(record.target, isOfChanged && outcome !== "written" ? "changed" : outcome);
    };
    return forEachConcurrently(most, records, restore, this.#options.signal);
  }

  /** The report counts an erased user's key, but does not name it. */
  skipErased(key: string): void {
    this.#count(key, "erased");
  }

  /** `archived` has all the records whose keys start with `document`. */
  async restoreDocument(document: string, archived: readonly ArchiveRecord[]): Promise<void> {
    const { existing = "keep", deleted, w } = this.#options;
    const plan = planDocument(this.#host.expiry().reading(), document, archived, await this.#read(document));
    const { state, generationsSince } = plan;
    const pieces = new Set(plan.pieces.map(({ key }) => key));
    const countAll = (outcome: Outcome, keys: ReadonlySet<Key>): void => {
      for (const { key } of archived) this.#count(key, keys.has(key) ? outcome : "unchanged");
    };
    const isKept = state === "changed" && existing !== "replace";
    // Within one generation, the archived pieces merge with the others. A new cluster gets the archived generation.
    if (generationsSince === 0 ? isKept || state === "lacking" : generationsSince < 0 && plan.isEmpty) {
      const records = archived.map((record) => ({ ...record, target: record.key }));
      return this.restoreKeys(records, isKept && existing === "keep" ? pieces : undefined);
    }
    if (state === "same") return countAll("unchanged", pieces);
    if (isKept) return countAll("changed", pieces);
    const wasDeleted = plan.isEmpty && generationsSince > 0;
    if (wasDeleted && deleted === "keep") return countAll("deleted", pieces);
    this.hasBegun = true;
    for (const step of plan.steps)
      await this.#each(step, async ({ key, set }, signal) => {
        const versions = await overwrite(this.#host, key, set, { w, signal });
        this.counts.versions += versions;
      });
    // The archive of a deleted document has no pieces, so its markers count as written.
    const written = pieces.size > 0 ? plan.written : archived;
    countAll(wasDeleted ? "brought-back" : "written", new Set(written.map(({ key }) => key)));
  }

  async #read(document: string): Promise<ArchiveRecord[]> {
    const { signal, existing } = this.#options;
    const bucket = this.#store.bucket<boolean>(DOCUMENTS, { ...KEYS_ONLY, policy: "siblings" });
    const listed = await bucket.list({ prefix: document.slice(DOCUMENTS.length + 1), ...(signal && { signal }) });
    // A piece that was not found would survive the reset.
    if (!listed.complete && existing === "replace") throw new IncompleteListError(DOCUMENTS, listed.unreached ?? []);
    const records: ArchiveRecord[] = [];
    await this.#each(listed, async (entry, signal) => {
      const key = `${DOCUMENTS}/${entry.key}` as Key;
      records.push({
        key,
        set: (
          await this.#host.driver().get(key, { r: soleServerQuorum(this.#host.driver().view, key) }, undefined, signal)
        ).set,
      });
    });
    return records;
  }

  async #restoreKey(record: Target, options: RestoreOptions, signal: AbortSignal): Promise<Outcome> {
    const [host, { key, set }] = [this.#host, record];
    const target = targetIn(this.#options.translateTo, record, record.target);
    if (!isClientKey(target)) return "too-long";
    const isSameKey = this.#archive.cluster === host.parts().cluster && target === key;
    const restoredId = ({ operation }: Sibling) => restoredOperation(this.#archive.id, target, operation);
    try {
      const quorum = soleServerQuorum(host.driver().view, target);
      const { set: present, first } = await host.driver().get(target, { r: quorum }, undefined, signal);
      // A reaction that has seen a later state of the key must learn of the restored one.
      if (target.startsWith(RECEIPTS) && present.siblings.length > 0) return "unchanged";
      const wall = host.expiry().reading();
      const archived = options.existing === "replace" ? keepingEndedSessions(target, set, present) : set;
      const plan = planRestore({ ...options, archived, present, wall, isSameKey, restoredId });
      if (!("versions" in plan)) return plan.outcome;
      // History is ordered by timestamps. With the archived ones, a rewind could not find the replaced versions.
      const hasHistory = Object.hasOwn(host.parts().history ?? {}, target.split("/", 1)[0]!);
      const isRedated = hasHistory && plan.context === present.clock;
      const context = withWritersOf(host, archived, plan.context);
      // All versions are written with the same context, so that none of them replaces another.
      for (const [i, version] of [...plan.versions].sort(compareAge).entries()) {
        host.assertOpen();
        const { value, operation } = version;
        const at = isRedated ? wall + i : version.at;
        const write = {
          value,
          context,
          operation,
          actor: actorFor(host, version),
          at,
          w: options.w ?? quorum,
        };
        this.hasBegun = true;
        await host.driver().put(target, write, first, undefined, signal);
        this.counts.versions++;
      }
      return plan.outcome;
    } catch (error) {
      if (error instanceof TabringError && /^too-many-siblings$|too-large$/.test(error.code)) return "too-large";
      throw error;
    }
  }

  #count(key: string, outcome: Outcome): void {
    const { counts, skipped, unfit } = this;
    if (outcome === "unchanged") counts.unchanged++;
    else if (outcome === "written" || outcome === "brought-back") {
      counts.written++;
      if (outcome === "brought-back") counts.broughtBack++;
    } else {
      counts.kept++;
      counts.keptBecause[outcome] = (counts.keptBecause[outcome] ?? 0) + 1;
      if (outcome === "too-long" || outcome === "too-large") {
        if (unfit.length < SKIPPED_MAX) unfit.push({ key, reason: outcome });
      } else if (outcome !== "erased" && skipped.length < SKIPPED_MAX) skipped.push({ key, reason: outcome });
    }
    counts.keys++;
    this.#onProgress();
  }

  #each<Item>(items: readonly Item[], work: (item: Item, signal: AbortSignal) => Promise<void>): Promise<void> {
    return forEachConcurrently(WRITE_CONCURRENCY, items, work, this.#options.signal);
  }
}
