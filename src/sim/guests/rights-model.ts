/**
 * The checkers' own model of what a guest may do. It shares no code with `core/extensions/access`: patterns become
 * regular expressions here, and are compared segment by segment there, so one mistake is unlikely to be made in both.
 *
 * Limit: EXPRESSIONS_MAX cached expressions.
 */

import type { AccessList } from "../../core/extensions/access/access-list.ts";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { Role } from "../../core/extensions/access/role.ts";
import type { UserRecord } from "../../core/extensions/access/user-record.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";

const EXPRESSIONS_MAX = 4_096;
const expressions = new Map<string, RegExp>();

/** The target of a table action is `table/partition key`, or `table` for all of its items. */
export type Action = "read" | "write" | "listen" | "send" | "read-table" | "write-table";

/** A role, with the values of its placeholders. */
export interface Terms extends Pick<GuestPass, "person" | "scopes"> {
  readonly role: Role;
}

/** The person in a guest's node id or actor; "member" for any other. */
export function authorOf(id: string): string {
  return id.slice(24, 32) === "9e579e57" ? id.slice(0, 20) : "member";
}

/** The terms of a guest on an existing link, or undefined if the member must refuse the guest. */
export function termsUnder(list: AccessList, pass: GuestPass, wall: Millis): Terms | undefined {
  const { person, scopes, grant } = pass;
  const hasExpired = Number(`0x${grant.slice(-8)}`) * 1_000 <= wall;
  if (hasExpired || list.persons.includes(person) || list.grants.includes(grant)) return undefined;
  const role = list.roles.find(({ name }) => name === pass.role)?.role;
  return role && { person, scopes, role };
}

/** The pass with its user's stored scopes, or undefined if its session has ended. */
export function passUnder({ added, endedAt }: UserRecord, pass: GuestPass): GuestPass | undefined {
  if (endedAt !== 0 && pass.issuedAt! <= endedAt) return undefined;
  return { ...pass, scopes: [...pass.scopes, ...added.map(({ scope }) => scope)] };
}

/** The scopes that some version has added later than any has removed them. Seeds never drop old removals. */
export function scopesIn(versions: readonly UserRecord[]): string[] {
  const removed = versions.flatMap((version) => version.removed);
  const standing = versions
    .flatMap(({ added }) => added)
    .filter(({ scope, at }) => !removed.some((removal) => removal.scope === scope && removal.at >= at));
  return [...new Set(standing.map(({ scope }) => scope))].sort();
}

/** Whether a new link must be refused because it presents a shared grant that has been closed. */
export function isClosedTo(list: AccessList, { grant, personalGrant }: GuestPass): boolean {
  return personalGrant !== undefined && list.closedGrants.includes(grant);
}

export function allows(terms: Terms, action: Action, target: string, bytes = 0): boolean {
  const { read, write, channels, tables, documents, presence, limits } = terms.role;
  if (bytes > (limits?.valueBytes ?? 65_536)) return false;
  const changes = action === "write" || action === "send" || action === "write-table";
  const isIn = (name: string, ...lists: (readonly string[] | undefined)[]): boolean =>
    /^[^$]/.test(name) &&
    lists.some((list) => list?.some((pattern) => expressionOf(pattern.normalize(), terms).test(name.normalize())));
  const isGranted = (name: string, patterns: Role["tables"]): boolean =>
    isIn(name, patterns?.write, changes ? undefined : patterns?.read);

  if (action === "read-table" || action === "write-table")
    return isGranted(target, tables) || isGranted(target.split("/")[0]!, tables);
  if (action === "read" || action === "write") {
    const [, bucket, file] = /^(.*?)\/\$chunks\/(.+)\/[\da-f]{32}\/\d+$/.exec(target) ?? [];
    if (file !== undefined && !isGranted(`${bucket}/files/${file}`, { read, write })) return false;
    const [, document] = /^\$yjs\/"([^"]*)"\//.exec(target) ?? [];
    return document === undefined ? isGranted(target, { read, write }) : isGranted(document, documents);
  }
  const [, ofPresence, ofDocument, name = ""] = /^(\$presence\/)?(\$yjs\/)?(.*)$/s.exec(target)!;
  if (ofPresence) return ofDocument ? isIn(name, documents?.read, documents?.write) : isIn(name, presence);
  return ofDocument ? isGranted(name, documents) : isIn(name, channels?.[action]);
}

function expressionOf(pattern: string, { person, scopes }: Terms): RegExp {
  const name = `${pattern} ${person} ${scopes.join("/")}`;
  const known = expressions.get(name);
  if (known !== undefined) return known;
  const escaped = (text: string): string => text.replace(/\W/g, "\\$&");
  const placeholders: Readonly<Record<string, string>> = {
    "*": "[^/]*",
    "{self}": person,
    "{scope}": `(${scopes.map(escaped).join("|") || "(?!)"})`,
  };
  const body = pattern.replace(/\{\w+\}|\W/g, (token) => placeholders[token] ?? escaped(token));
  const expression = new RegExp(pattern === "/" ? "" : `^${body}${pattern.endsWith("/") ? "" : "$"}`);
  if (expressions.size >= EXPRESSIONS_MAX) expressions.clear();
  expressions.set(name, expression);
  return expression;
}
