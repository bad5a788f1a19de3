/**
 * Decides which versions `reclaim` and `eraseUser` delete, and which keys stay although they concern the person. A file
 * or a document has many keys, so those are decided together, after all records have been added.
 *
 * Limits: the clock of each key that concerns the person, and the upload ids of all files.
 */

import { utf8Decode } from "../../../base/bytes.ts";
import { authorOf } from "../../../core/extensions/access/charges.ts";
import { filesOfChunk, filesOfUpload } from "../../../core/extensions/access/file-parts.ts";
import { type Person, personIn } from "../../../core/dynamo/protocol/person.ts";
import type { GatheredRecord } from "../../../core/extensions/backup/partition-read.ts";
import { withoutMarkers } from "../../../core/dynamo/horizon/markers.ts";
import type { Sibling } from "../../../core/dynamo/replica/dvvset.ts";
import type { Removal } from "./all-records.ts";
import { holdsOthersChanges } from "./shared-values.ts";

const DOCUMENT = /^\$yjs\/"(?:[^"\\]|\\.)*"\//;
const MANIFEST = /^[^/]*\/files\//;
const UPLOAD_IDS = /\b[0-9a-f]{32}\b/g;

/**
 * What is to be deleted of a key.
 * - "all": every version.
 * - "private": every version, unless another guest has written the key.
 * - "last": the versions that the person has written last, whatever they hold.
 * - "sole": those versions, unless they may hold what others wrote.
 * - "none": nothing.
 */
export type Claim = "all" | "private" | "last" | "sole" | "none";

interface Finding {
  readonly key: string;
  readonly removal: (Removal & { readonly bytes: number }) | undefined;
  /** Whether any value stays after the removal. */
  readonly stays: boolean;
  /** Whether the claim "last" would delete more. */
  readonly isSpared: boolean;
  /** Collectors of any person write to an upload's record, so it goes whenever its chunks do. */
  readonly withChunks: Finding["removal"];
}

export const fileOfPart = (key: string): string | undefined => filesOfChunk(key)[0] ?? filesOfUpload(key)[0];
export const documentOf = (key: string): string | undefined => DOCUMENT.exec(key)?.[0];
const isChunk = (key: string): boolean => filesOfChunk(key).length > 0;
const uploadIdOf = (key: string): string => key.split("/").at(isChunk(key) ? -2 : -1)!;

export class RemovalPlan {
  readonly #persons: readonly Person[];
  readonly #findings: Finding[] = [];
  /** For each file, the uploads that its remaining versions need. "any" stands for a sealed version. */
  readonly #needed = new Map<string, readonly string[]>();
  readonly #sharedDocuments = new Set<string>();

  constructor(persons: readonly Person[]) {
    this.#persons = persons;
  }

  needsValues(record: GatheredRecord): boolean {
    return this.#concerns(record) || MANIFEST.test(record.key);
  }

  add(record: GatheredRecord, claim: Claim): void {
    const { key, set } = record;
    const values = set.siblings.filter(({ value }) => value !== null);
    const own = values.filter((each) => this.#isOwn(authorOf(each)));
    const hasOtherGuest = set.clock.some(({ actor }) => personIn(actor) !== undefined && !this.#isOwn(personIn(actor)));
    const document = documentOf(key);
    if (document !== undefined && claim === "private" && hasOtherGuest) this.#sharedDocuments.add(document);
    const isWhole = claim === "all" || (claim === "private" && !hasOtherGuest);
    // A page saves the edits that it hears as its own pieces of a document. A chunk is never built on another.
    const isShared = () => document !== undefined || (!isChunk(key) && holdsOthersChanges(set, own, this.#persons));
    const isSpared = !isWhole && claim !== "none" && claim !== "last" && own.length > 0 && isShared();
    const deleted = isWhole ? values : isSpared || claim === "none" ? [] : own;
    const kept = values.filter((each) => !deleted.includes(each));
    if (MANIFEST.test(key)) this.#needed.set(key, kept.flatMap(uploadsOf));
    if (values.length === 0 || !(isWhole || claim === "private" || this.#concerns(record))) return;
    const removalOf = (versions: readonly Sibling[]): Finding["removal"] => {
      const others = values.filter((each) => !versions.includes(each));
      // A context of only the person's actors covers no version of any other writer.
      const context = withoutMarkers(set.clock).filter(
        ({ actor }) => others.length === 0 || this.#isOwn(personIn(actor)),
      );
      const bytes = versions.reduce((sum, { value }) => sum + value!.length, 0);
      return versions[0] && { key, context, bytes, atMost: Math.min(...others.map(({ at }) => at - 1)) };
    };
    const withChunks = filesOfUpload(key).length > 0 ? removalOf(values) : undefined;
    this.#findings.push({ key, removal: removalOf(deleted), stays: kept.length > 0, isSpared, withChunks });
  }

  /** `deleted` and `kept` name a file or a document once, for all its keys. */
  result() {
    const removedUploads = new Set(
      this.#findings.flatMap(({ key, removal }) => (removal && isChunk(key) ? uploadIdOf(key) : [])),
    );
    const findings = this.#findings.map((found): Finding => {
      const { key, withChunks } = found;
      if (this.#isNeeded(key)) return { ...found, removal: undefined, stays: true, isSpared: false };
      const followsChunks = withChunks !== undefined && removedUploads.has(uploadIdOf(key));
      return followsChunks ? { ...found, removal: withChunks, stays: false, isSpared: false } : found;
    });
    const removals = findings.flatMap(({ removal }) => removal ?? []);
    const namesOf = (all: readonly { readonly key: string }[]) => [...new Set(all.map(({ key }) => this.#nameOf(key)))];
    return {
      removals,
      bytes: removals.reduce((sum, { bytes }) => sum + bytes, 0),
      spared: findings.filter(({ isSpared }) => isSpared).length,
      deleted: namesOf(removals),
      kept: namesOf(findings.filter(({ stays }) => stays)),
    };
  }

  #isOwn(person: Person | undefined): boolean {
    return person !== undefined && this.#persons.includes(person);
  }

  #concerns({ key, set }: GatheredRecord): boolean {
    const isNamed = this.#persons.some((person) => key.includes(person));
    return isNamed || set.clock.some(({ actor }) => this.#isOwn(personIn(actor)));
  }

  /** Whether the key is a part of a file or a document that stays. */
  #isNeeded(key: string): boolean {
    const needed = this.#needed.get(fileOfPart(key) ?? "") ?? [];
    return (
      needed.some((id) => id === "any" || id === uploadIdOf(key)) || this.#sharedDocuments.has(documentOf(key) ?? "")
    );
  }

  #nameOf(key: string): string {
    const file = fileOfPart(key);
    // An application's own keys may look like the records of uploads.
    return file !== undefined && (isChunk(key) || this.#needed.has(file)) ? file : (documentOf(key) ?? key);
  }
}

function uploadsOf({ value }: Sibling): string[] {
  return utf8Decode(value!)?.match(UPLOAD_IDS) ?? ["any"];
}
