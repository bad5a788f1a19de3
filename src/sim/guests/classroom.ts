/**
 * The application that seeds with guests simulate: its people, roles, keys, channels and tables. Many names differ only
 * slightly from a name that a role allows, because that is where pattern matching goes wrong.
 */

import type { Prng } from "../../base/prng.ts";
import type { GrantId } from "../../core/extensions/access/guest-protocol.ts";
import type { Role } from "../../core/extensions/access/role.ts";
import type { WantedKeys } from "../../core/extensions/follow/followed.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type Action, allows } from "./rights-model.ts";

/** The widest definition of each role. The operator only ever sets these or narrower ones. */
export const ROLES = {
  pupil: {
    read: ["class/now", "p/ada"],
    write: ["p/{self}", "answers/*/{self}", "teams/{scope}/", "wall/"],
    channels: { listen: ["class", "chat"], send: ["roll", "chat"] },
    tables: { read: ["books"], write: ["orders/{self}"] },
    documents: { read: ["notes"], write: ["draft"] },
    presence: ["room"],
  },
  tutor: {
    read: ["p/", "answers/"],
    write: ["class/", "teams/{scope}/", "wall/*"],
    channels: { listen: ["roll", "chat", "staff"], send: ["class", "staff"] },
    tables: { read: ["orders"], write: ["books"] },
    documents: { write: ["*"] },
  },
  viewer: { read: ["/"], channels: { listen: ["/"] } },
} satisfies Record<string, Role>;
export type RoleName = keyof typeof ROLES;
export const ROLE_NAMES = Object.keys(ROLES) as RoleName[];

export const CHANNELS = [
  ...["class", "roll", "chat", "staff"],
  ...["$yjs/notes", "$yjs/draft", "$yjs/exam", "$presence/room", "$presence/$yjs/notes", "$presence/$yjs/exam"],
];
/** The partition key of both tables is the attribute `id`. */
export const TABLES = ["books", "orders"];

export interface Attendee {
  readonly name: string;
  readonly person: string;
  readonly role: RoleName;
  readonly scopes: readonly string[];
}

export class Classroom {
  readonly honest: readonly Attendee[];
  readonly rogue: Attendee;
  readonly keys: readonly Key[];
  readonly windows: readonly WantedKeys[];
  /** Table items, as `table/partition key`. */
  readonly items: readonly string[];

  constructor(prng: Prng) {
    const attendee = (name: string, role: RoleName, ...scopes: string[]): Attendee => ({
      name,
      person: prng.hex(10),
      role,
      scopes,
    });
    this.honest = [
      attendee("ann", "pupil", "red", "blue"),
      attendee("ben", prng.pick(ROLE_NAMES)!, "red"),
      attendee("cat", "pupil"),
    ];
    // A scope is literal text, so "*" must not open the other teams.
    this.rogue = attendee("rogue", prng.chance(0.9) ? "pupil" : "viewer", "blue", "*");
    const persons = [this.honest[0]!.person, this.rogue.person];
    this.keys = [
      ...["class/now", "p/ada", "p/adam", "teams/red/x", "teams/blue/x", "teams/blues/x", "wall/x", "$own/x"],
      ...persons.flatMap((person) => [`p/${person}`, `answers/1/${person}`]),
      ...[`p/${this.rogue.person}0`, `answers/1/2/${this.rogue.person}`],
      ...["notes", "draft", "exam"].map((name) => `$yjs/"${name}"/1`),
    ] as Key[];
    const lists = ["", "$", "p/", "p/ada", "teams/blue", "teams/blue/", "teams/red/", "wall/", '$yjs/"notes"/'];
    this.windows = [
      ...lists.map((prefix) => ({ prefix, isOneKey: false })),
      ...this.keys.map((prefix) => ({ prefix, isOneKey: true })),
    ];
    this.items = ["books/1", ...persons.map((person) => `orders/${person}`)];
  }

  /** Whether the rogue may write this key at some time. The ordinary checkers of records apply to all other keys. */
  isContested(key: Key): boolean {
    return mayEver(this.rogue, "write", key);
  }
}

/** Whether the widest definition of the attendee's role allows this. */
export function mayEver({ person, scopes, role }: Attendee, action: Action, target: string): boolean {
  return allows({ person, scopes, role: ROLES[role] }, action, target);
}

/** A list needs a pattern that matches whatever follows its prefix. The empty prefix would include `$` buckets. */
export function mayEverFollow(who: Attendee, { prefix, isOneKey }: WantedKeys): boolean {
  return prefix !== "" && mayEver(who, "read", isOneKey ? prefix : `${prefix}any/key/below`);
}

/** The role without some of its patterns, and sometimes with limits that guests reach. */
export function narrowed(role: Role, prng: Prng): Role {
  const share = prng.pick([0, 0.5, 0.8, 1])!;
  const some = (patterns: readonly string[] = []): string[] => patterns.filter(() => prng.chance(share));
  return {
    read: some(role.read),
    write: some(role.write),
    channels: { listen: some(role.channels?.listen), send: some(role.channels?.send) },
    tables: { read: some(role.tables?.read), write: some(role.tables?.write) },
    documents: { read: some(role.documents?.read), write: some(role.documents?.write) },
    presence: some(role.presence),
    limits: prng.chance(0.4) ? { valueBytes: 1_000, requestsPerSecond: prng.pick([1, 50]), follows: 2, links: 1 } : {},
  };
}

/** `random` is twelve hexadecimal digits. */
export function grantId(random: string, expiresAt: Millis): GrantId {
  return (
    random +
    Math.ceil(expiresAt / 1_000)
      .toString(16)
      .padStart(8, "0")
  );
}
