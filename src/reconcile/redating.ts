/**
 * Moves the changes of a write that has never been sent to new actors, because the cluster's values may ignore the old
 * ones by now (`actor-ages.ts`). It works on the stored JSON, since the outbox delivers writes without their buckets.
 */

import { CLOSED, LINE, birthFor, birthOf, successorOf } from "./actor-ages.ts";

/** The changes of one actor that a write adds to the value. */
export interface OwnSteps {
  readonly actor: string;
  /** The actor's last step before them, and its sum in a counter at that step. */
  readonly after: number;
  readonly sum: number;
}

type Pair<Value> = [string, Value];
type Write = [actor: string | number, step: number];
type SetOrRecord =
  | ["set/1", Pair<number>[], [item: unknown, Pair<number>[]][]]
  | ["record/1", Pair<number>[], Pair<[place: number, step: number][]>[]];
type Stored = ["counter/1", Pair<[step: number, sum: number]>[]] | SetOrRecord;

/** Changes `json` in place. Returns the new actor, or undefined if the value has none of these steps. */
export function redate(json: unknown, { actor, after, sum }: OwnSteps, generation: number): string | undefined {
  const stored = (Array.isArray(json) ? json : (json as { $tabring?: unknown } | null)?.$tabring) as Stored | undefined;
  if (stored?.[0] !== "counter/1" && stored?.[0] !== "set/1" && stored?.[0] !== "record/1") return undefined;
  const [line = 0] = [stored[1].find(([name]) => name === LINE)?.[1] ?? []].flat();
  const successor = successorOf(actor, after, birthFor(generation, line));
  // Any other actor keeps an entry that cancels the steps, in case a copy of the write has them under the old name.
  const isRenamed = birthOf(actor) === 0 && after === 0;
  if (stored[0] === "counter/1") {
    const entry = stored[1].find(([name, [step]]) => name === actor && step > after && step < CLOSED / 2);
    if (entry === undefined) return undefined;
    const moved: typeof entry = [successor, [entry[1][0], entry[1][1] - sum]];
    if (!isRenamed) stored[1].push([actor, [CLOSED - after, sum]]);
    Object.assign(entry, moved);
    // A later step's sum includes the earlier ones.
    const twins = stored[1].filter(([name]) => name === successor).sort((a, b) => a[1][0] - b[1][0]);
    if (twins.length > 1) stored[1].splice(stored[1].indexOf(twins[0]!), 1);
    return successor;
  }
  let isChanged = false;
  for (const entry of stored[1].filter(([name, last]) => name.replace(/^\^+/, "") === actor && last > after)) {
    const [name, last] = entry;
    const isOwn = ([who, step]: Write) => who === referenceTo(stored, entry) && step > after;
    if (!isRenamed && !writesIn(stored).some(isOwn)) continue;
    const next = name.slice(0, -actor.length) + successor;
    const twin = stored[1].find(([other]) => other === next);
    if (twin !== undefined) {
      dropReplaced(stored, isOwn, last, twin);
      dropEmptyFields(json, stored);
    }
    const own = writesIn(stored).filter(isOwn);
    const target = twin ?? (isRenamed ? entry : ([next, last] as Pair<number>));
    if (!stored[1].includes(target)) stored[1].push(target);
    Object.assign(target, [next, Math.max(last, target[1])]);
    for (const write of own) write[0] = referenceTo(stored, target);
    if (isRenamed && twin !== undefined) removeEntry(stored, entry);
    isChanged = true;
  }
  return isChanged ? successor : undefined;
}

const writesIn = (stored: SetOrRecord): Write[] => stored[2].flatMap(([, writes]): Write[] => writes);

/** A set's writes name their actor, and a record's give its place in the list of actors. */
const referenceTo = (stored: SetOrRecord, entry: Pair<number>): string | number =>
  stored[0] === "set/1" ? entry[0] : stored[1].indexOf(entry);

/**
 * A value has an actor under both names if it was merged with a copy that another tab had already redated. This merges
 * the two as one actor: a step that both have seen remains once if both have it, and otherwise not at all.
 */
function dropReplaced(stored: SetOrRecord, isOwn: (write: Write) => boolean, last: number, twin: Pair<number>): void {
  const reference = referenceTo(stored, twin);
  const isShared = (write: Write) => (isOwn(write) || write[0] === reference) && write[1] <= Math.min(last, twin[1]);
  for (const field of stored[2]) {
    const writes: Write[] = field[1];
    const hasLaterCopy = (i: number) => writes.slice(i + 1).some((each) => isShared(each) && each[1] === writes[i]![1]);
    const kept = writes.filter((write, i) => !isShared(write) || hasLaterCopy(i));
    // The first write of a record's field has its value outside the history, so no other write can take its place.
    if (stored[0] === "record/1" && kept.length > 0 && kept[0] !== writes[0]) kept.unshift(writes[0]!);
    (field[1] as Write[]) = kept;
  }
}

/** Removes the items of a set, or the fields of a record, that have no write left. */
function dropEmptyFields(json: unknown, stored: SetOrRecord): void {
  if (stored[0] === "record/1")
    for (const [name, writes] of stored[2]) if (writes.length === 0) Reflect.deleteProperty(json as object, name);
  stored[2] = stored[2].filter(([, writes]) => writes.length > 0) as SetOrRecord[2];
}

function removeEntry(stored: SetOrRecord, entry: Pair<number>): void {
  const place = stored[1].indexOf(entry);
  stored[1].splice(place, 1);
  for (const write of writesIn(stored)) if (typeof write[0] === "number" && write[0] > place) write[0]--;
}
