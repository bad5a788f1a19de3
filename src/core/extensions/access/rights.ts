/**
 * Decides what one guest may do, from its role, person and scopes. Members enforce these decisions. The guest's own
 * store makes the same ones, so that it can refuse a call immediately, even offline.
 */

import { composed } from "../../../base/spellings.ts";
import { filesOfChunk, filesOfPrefix, filesOfUpload } from "./file-parts.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import { type Role, type RoleLimits, keyRequestCostOf, limitsOf } from "./role.ts";

/**
 * Something that a guest may be allowed to do. The target of "read" and "write" is a key, of "list" a key prefix, of
 * "listen" and "send" a channel, of the table actions `table` or `table/partition key`, of the document actions a Yjs
 * document's name, and of "presence" a room.
 */
export type AccessAction =
  | "read"
  | "write"
  | "list"
  | "listen"
  | "send"
  | "read-table"
  | "write-table"
  | "read-document"
  | "write-document"
  | "presence";

/** A member's description of a guest that it has admitted. */
export interface GuestTerms {
  readonly person: Person;
  /** The role's name. */
  readonly role: string;
  /** Those of the grant, and those that are stored for its user. */
  readonly scopes: readonly string[];
  /** The grant's own scopes. Omitted if they are all. */
  readonly grantScopes?: readonly string[] | undefined;
  readonly definition: Role;
  /**
   * The buckets whose check has a rule, and those that each rule reads, in composed form. The guest sends writes to
   * these in order, and keeps their steps for a restore.
   */
  readonly checkReads?: readonly { readonly name: string; readonly reads: readonly string[] }[] | undefined;
}

const DOCUMENTS = "$yjs/";
const PRESENCE = "$presence/";

export class Rights {
  readonly terms: GuestTerms;
  readonly limits: RoleLimits;
  readonly keyRequestCost: number;
  readonly #patterns: Readonly<Record<AccessAction, readonly string[]>>;
  /** A user can have thousands of scopes, so they are indexed at the first use. */
  #scopes: ReadonlySet<string> | undefined;

  constructor(terms: GuestTerms) {
    const { read = [], write = [], channels, tables, documents, presence = [] } = terms.definition;
    this.terms = terms;
    this.limits = limitsOf(terms.definition);
    this.keyRequestCost = keyRequestCostOf(terms.definition);
    this.#patterns = {
      read: [...read, ...write],
      write,
      // Rules are not filters: a list is allowed only if every key that it could return is readable.
      list: [...read, ...write].filter((pattern) => pattern.endsWith("/")),
      listen: channels?.listen ?? [],
      send: channels?.send ?? [],
      "read-table": [...(tables?.read ?? []), ...(tables?.write ?? [])],
      "write-table": tables?.write ?? [],
      "read-document": [...(documents?.read ?? []), ...(documents?.write ?? [])],
      "write-document": documents?.write ?? [],
      presence,
    };
  }

  can(asked: AccessAction, name: string): boolean {
    const [action, target] = underlying(asked, name);
    // Wildcards never reach the library's own buckets and channels. The empty prefix would include them.
    if ((target === "" && action !== "presence") || target.startsWith("$")) return false;
    const segments = composed(target).split("/");
    if (!this.#filesBehind(action, target).every((file) => this.can(action === "write" ? action : "read", file)))
      return false;
    const isTable = action === "read-table" || action === "write-table";
    return this.#patterns[action].some(
      (pattern) =>
        this.#matches(pattern, segments) ||
        (isTable && this.#matches(pattern === "/" ? pattern : pattern.replace(/\/$/, ""), segments.slice(0, 1))),
    );
  }

  /** The patterns that allow this action, with the guest's person and first `scopesMax` scopes filled in. */
  allowed(action: AccessAction, scopesMax = Infinity): string[] {
    const [{ person }, scopes] = [this.terms, this.terms.scopes.slice(0, scopesMax)];
    const filled = this.#patterns[action]
      .map((pattern) => pattern.replaceAll("{self}", person))
      .flatMap((pattern) =>
        pattern.includes("{scope}") ? scopes.map((scope) => pattern.split("{scope}").join(scope)) : [pattern],
      );
    return [...new Set(filled)];
  }

  #hasScope(segment: string): boolean {
    this.#scopes ??= new Set(this.terms.scopes.map((scope) => composed(scope)));
    return this.#scopes.has(segment);
  }

  /** The files whose content this action would read or change. */
  #filesBehind(action: AccessAction, target: string): string[] {
    if (action === "list") return filesOfPrefix(target);
    if (action !== "read" && action !== "write") return [];
    // An upload's record decides when its chunks are collected. A role that names "uploads" means ordinary keys.
    const isOrdinary = (pattern: string) => pattern.split("/")[1] === "uploads";
    const uploads = action === "write" ? filesOfUpload(target) : [];
    return uploads.length === 0 || this.#patterns.write.some(isOrdinary) ? filesOfChunk(target) : uploads;
  }

  /** Compares segment by segment instead of substituting text, so that a scope such as "*" is never a wildcard. */
  #matches(pattern: string, segments: readonly string[]): boolean {
    if (pattern === "/") return true;
    const isTree = pattern.endsWith("/");
    const wanted = composed(isTree ? pattern.slice(0, -1) : pattern).split("/");
    if (isTree ? segments.length <= wanted.length : segments.length !== wanted.length) return false;
    return wanted.every((part, i) => {
      const segment = segments[i]!;
      if (part === "{self}") return segment === this.terms.person;
      if (part === "{scope}") return this.#hasScope(segment);
      return part === "*" || part === segment;
    });
  }
}

/** Translates the keys and channels that Yjs and presence use internally into the right that covers them. */
export function underlying(action: AccessAction, target: string): readonly [AccessAction, string] {
  const isChannel = action === "listen" || action === "send";
  if (isChannel && target.startsWith(PRESENCE)) return underlying("presence", target.slice(PRESENCE.length));
  if (!target.startsWith(DOCUMENTS)) return [action, target];
  const rest = target.slice(DOCUMENTS.length);
  // A provider saves the updates that it hears, so sending on a document's channel is writing the document.
  if (action === "send") return ["write-document", rest];
  if (action === "listen" || action === "presence") return ["read-document", rest];
  const name = action === "read" || action === "write" || action === "list" ? quotedName(rest) : undefined;
  return name === undefined ? [action, target] : [action === "write" ? "write-document" : "read-document", name];
}

/** The keys of a document start with its name as a JSON string, followed by a slash. */
function quotedName(key: string): string | undefined {
  const [quoted] = /^"(?:[^"\\]|\\.)*"(?=\/)/.exec(key) ?? [];
  try {
    return quoted && (JSON.parse(quoted) as string);
  } catch {
    return undefined;
  }
}
