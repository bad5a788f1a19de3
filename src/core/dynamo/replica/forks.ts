/**
 * Settles **forks**: two records that have different contents under one dot. A guest chooses the dot and the operation
 * id of its put, so it can give two replicas different writes as one version. `sync` and `recordDigest` take a dot to
 * identify its value, and would either keep both copies apart forever or drop both.
 *
 * A fork is settled by a record with new dots. Every node, cache and Merkle tree recognizes that record as newer than
 * both copies, so only the node that finds the fork needs this code. The new dots are derived from the contents, so
 * nodes that find the same fork create the same record.
 */

import { bytesEqual, toHex, utf8Encode } from "../../../base/bytes.ts";
import { md5Of } from "../../../base/md5.ts";
import { isGuestId, personIn } from "../protocol/person.ts";
import type { Actor, OperationId } from "../protocol/identifiers.ts";
import { isSameValue } from "./deadline.ts";
import {
  type Clock,
  type Dot,
  type DvvSet,
  type Sibling,
  clocksEqual,
  joinClocks,
  sync,
  syncSiblings,
} from "./dvvset.ts";

/** An actor and an operation id both end in this many digits that do not name their writer. */
const FREE_DIGITS = 16;

const isByGuest = ({ dots }: Sibling): boolean => dots.some(({ actor }) => isGuestId(actor));
const nameOf = ({ actor, counter }: Dot): string => `${actor}${counter}`;

/** Whether another replica can have other values than this record although the digests are equal. */
export const mayBeForked = ({ siblings }: DvvSet): boolean => siblings.some(isByGuest);

/**
 * Equal only for records with the same versions and values. A guest can construct two values with one MD5 hash, but not
 * for a salt that is chosen after it has written them.
 */
export function contentHash({ clock, siblings }: DvvSet, salt: string): string {
  const parts = siblings.map(({ dots, operation, at, value }) =>
    hashOf(`${salt} ${dots.map(nameOf).join()} ${operation} ${at} ${value === null}`, value),
  );
  return hashOf(`${salt} ${clock.map(nameOf).join()} ${parts.join()}`, null);
}

/** Merges the records of two replicas like `sync`, and settles their forks. */
export function mergeCopies(a: DvvSet, b: DvvSet): DvvSet {
  if (a === b || !mayBeForked(a)) return sync(a, b);
  const byDot = new Map(a.siblings.flatMap((sibling) => sibling.dots.map((dot) => [nameOf(dot), sibling] as const)));
  const separated = new Set<Sibling>();
  let markers: Clock = [];
  for (const theirs of b.siblings.filter(isByGuest))
    for (const dot of theirs.dots) {
      const mine = byDot.get(nameOf(dot));
      if (mine === undefined || !isGuestId(dot.actor)) continue;
      const fork = forkOf(mine, theirs);
      if (fork === "writes") separated.add(mine).add(theirs);
      if (fork === "attempts") for (const copy of [mine, theirs]) markers = joinClocks(markers, [markerOf(copy, dot)]);
    }
  const merged = markers.length === 0 ? sync(a, b) : syncSiblings({ ...a, clock: joinClocks(a.clock, markers) }, b);
  if (separated.size === 0) return merged;
  const forked = new Set([...separated].flatMap(({ dots }) => dots.map(nameOf)));
  const siblings = merged.siblings.filter(({ dots }) => !dots.some((dot) => forked.has(nameOf(dot))));
  // `sync` keeps the record well-formed even if the guest has already used a derived dot or operation id.
  return [...separated].map(asOwnWrite).reduce(sync, { clock: merged.clock, siblings });
}

/**
 * How two siblings with a common dot differ. Honest attempts of one write may differ in their time and deadline, and
 * must not become siblings. `sync` chooses between those by their checksums and times.
 */
function forkOf(a: Sibling, b: Sibling): "writes" | "attempts" | undefined {
  if (a.operation !== b.operation) return "writes";
  // Copies with different dots already have different digests, and `sync` chooses one value for them.
  if (!clocksEqual(a.dots, b.dots)) return undefined;
  if (a.checksum !== b.checksum || a.at !== b.at) return isSameValue(a.value, b.value) ? "attempts" : "writes";
  // A guest can construct two values with one checksum.
  const isSame = a.value === b.value || (a.value !== null && b.value !== null && bytesEqual(a.value, b.value));
  return isSame ? undefined : "writes";
}

/** The copy as a concurrent write of the same person, which is what the guest could have sent honestly. */
function asOwnWrite(copy: Sibling): DvvSet {
  const { actor } = copy.dots.find((dot) => isGuestId(dot.actor))!;
  const hash = hashOf(`${copy.dots.map(nameOf).join()} ${copy.operation} ${copy.value === null}`, copy.value);
  const dots = [{ actor: (actor.slice(0, -FREE_DIGITS) + hash.slice(0, FREE_DIGITS)) as Actor, counter: 1 }];
  const operation = (copy.operation.slice(0, -FREE_DIGITS) + hash.slice(FREE_DIGITS)) as OperationId;
  return { clock: dots, siblings: [{ ...copy, dots, operation }] };
}

/**
 * A dot without a sibling, which only changes the record's clock. Its actor starts with the person, whose share of the
 * clock it uses, but is no guest's actor, so that no guest can add the marker beforehand.
 */
function markerOf({ checksum, at }: Sibling, dot: Dot): Dot {
  const hash = hashOf(`${nameOf(dot)} ${checksum} ${at}`, null).slice(0, FREE_DIGITS);
  return { actor: (personIn(dot.actor)!.padEnd(dot.actor.length - FREE_DIGITS, "0") + hash) as Actor, counter: 1 };
}

/** Values whose hashes collide are a fork again, under a new dot that changes the next hash. */
function hashOf(name: string, value: Uint8Array | null): string {
  const prefix = utf8Encode(`${name}\n`);
  const bytes = new Uint8Array(prefix.length + (value?.length ?? 0));
  bytes.set(prefix);
  bytes.set(value ?? [], prefix.length);
  return toHex(md5Of(bytes));
}
