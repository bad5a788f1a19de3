/** Collects from a log what happened to each edit of one key, and what its page had when it was called. */

import type { Call, EditEvent, EditLog, FinalValue, Items, Logged, Refusal } from "./edit-log.ts";

/** What a page has of one key. Positions are indexes into the log's events. */
interface Knowledge {
  /** For each edit, the position at which the page first made it, showed it, was told of it or ran a function on it. */
  readonly since: Map<string, number>;
  /** The edits that the page first learned of through a `conflict` event. */
  readonly announced: Set<string>;
  hasRead: boolean;
}

export interface Edit extends Logged<Call> {
  readonly position: number;
  readonly host: string;
  readonly known: Knowledge;
  /** A delete, and a put of a key that the page has never read, also replace what was stored before the call. */
  readonly isBlind: boolean;
  /** For each item that the function has produced, whether it did so before the call settled. */
  readonly items: Map<string, boolean>;
  /** The edits that the function was given. */
  readonly inputs: Set<string>;
  /** The first time that each node stored it, if the harness watches the disks. */
  readonly copies: { readonly host: string; readonly node: string; readonly at: number }[];
  /** The pages whose `conflict` event has had it in a hidden value. */
  readonly toldTo: Set<string>;
  outcome?: Logged<Extract<EditEvent, { type: "resolved" | "rejected" }>>;
  /** When its device first reported it as saved, through `reached` or `unspread`. */
  savedAt?: number;
  /** True if its page closed before it was reported as saved, which takes the function away. */
  isOrphan?: boolean;
  isDiscarded?: boolean;
  hasThrown?: boolean;
}

/** The other tabs of a browser count a write in `unspread` within this time after its call has resolved. */
const SHARED_MS = 2_000;

export const idOf = (item: string): string => item.split("~")[0]!;
export const countIn = (items: Items | undefined, id: string): number =>
  items?.filter((item) => idOf(item) === id).length ?? 0;
export const isReached = ({ outcome }: Edit): boolean => outcome?.type === "resolved" && outcome.reached;
export const isUpdate = ({ kind }: Edit): boolean => kind !== "put" && kind !== "delete";
export const mayTakeEffect = ({ outcome }: Edit): boolean => outcome?.type !== "rejected" || outcome.mayTakeEffect;

/** Whether the page of `edit` had `other` at the call. */
export function had(edit: Edit, other: Edit): boolean {
  return (edit.known.since.get(other.id) ?? Infinity) < edit.position;
}

/** A put or delete may replace a hidden edit that its page was told of, but need not before the page has read it. */
export function mustReplace(edit: Edit, other: Edit): boolean {
  return had(edit, other) && !edit.known.announced.has(other.id);
}

/** Compares times, because the log cannot order what two real tabs do in the same millisecond. */
export function isAcknowledgedBefore(earlier: Edit, later: { readonly at: number }): boolean {
  return isReached(earlier) && earlier.outcome!.at < later.at;
}

export function precedes(earlier: Edit, later: Edit): boolean {
  return earlier.page === later.page ? earlier.position < later.position : isAcknowledgedBefore(earlier, later);
}

export class KeyHistory {
  readonly log: EditLog;
  readonly final: FinalValue;
  /** The events of this key, and those that concern all keys. */
  readonly events: readonly Logged[];
  readonly edits: Edit[] = [];
  /** The puts and deletes that may have taken effect. */
  readonly overwrites: readonly Edit[];
  readonly #byId = new Map<string, Edit>();
  readonly #pages = new Map<string, Knowledge>();

  constructor(log: EditLog, key: string) {
    const final = log.finals.find((each) => each.key === key);
    if (final === undefined) throw new Error(`The log has no final value of ${key}.`);
    this.log = log;
    this.final = final;
    this.events = log.events.filter((event) => !("key" in event) || event.key === key);
    for (const [position, event] of this.events.entries()) this.#onEvent(event, position);
    this.overwrites = this.edits.filter((edit) => !isUpdate(edit) && mayTakeEffect(edit));
  }

  editsIn(items: Items = []): Edit[] {
    return items.flatMap((item) => this.#byId.get(idOf(item)) ?? []);
  }

  refusalsOf({ key, device, id, kind }: Edit): Refusal[] {
    const isOfEdit = ({ value }: Refusal) => (value === undefined ? kind === "delete" : countIn(value, id) > 0);
    return this.log.refusals.filter((each) => each.key === key && each.device === device && isOfEdit(each));
  }

  /** Whether the edit is in a final sibling, but not in the value that pages show. */
  isHidden({ id }: Edit): boolean {
    return countIn(this.final.value, id) === 0 && this.final.values.some((items) => countIn(items, id) > 0);
  }

  #learn(page: string, items: Items, position: number): Knowledge {
    const known = this.#pages.get(page) ?? {
      since: new Map<string, number>(),
      announced: new Set<string>(),
      hasRead: false,
    };
    this.#pages.set(page, known);
    for (const id of items.map(idOf)) if (!known.since.has(id)) known.since.set(id, position);
    return known;
  }

  #onEvent(event: Logged, position: number): void {
    switch (event.type) {
      case "call": {
        const known = this.#learn(event.page, [event.id], position);
        const edit: Edit = {
          ...event,
          position,
          host: event.device.split("/")[0]!,
          known,
          isBlind: event.kind === "delete" || !known.hasRead,
          items: new Map(),
          inputs: new Set(),
          copies: [],
          toldTo: new Set(),
        };
        this.edits.push(edit);
        this.#byId.set(edit.id, edit);
        break;
      }
      case "shown": {
        const known = this.#learn(event.page, event.value ?? [], position);
        // A page that shows only the waiting writes of its own device has not read the key.
        const isFromNodes = (edit: Edit) => edit.device !== event.device || isReached(edit);
        known.hasRead ||= event.isConfirmed || this.editsIn(event.value).some(isFromNodes);
        break;
      }
      case "conflict": {
        const { since, announced } = this.#learn(
          event.page,
          [...(event.value ?? []), ...event.hidden.flat()],
          position,
        );
        for (const [id, first] of since) if (first === position) announced.add(id);
        for (const edit of this.editsIn(event.hidden.flat())) edit.toldTo.add(event.page);
        break;
      }
      case "run": {
        const { items, inputs, outcome } = this.#byId.get(event.id)!;
        this.#learn(event.page, event.input, position);
        for (const item of event.input) inputs.add(idOf(item));
        if (!items.has(event.item)) items.set(event.item, outcome === undefined);
        break;
      }
      case "threw":
        this.#byId.get(event.id)!.hasThrown = true;
        break;
      case "resolved":
      case "rejected": {
        const edit = this.#byId.get(event.id)!;
        edit.outcome = event;
        edit.known.hasRead ||= isReached(edit);
        if (isReached(edit)) edit.savedAt = event.at;
        break;
      }
      case "stored":
        for (const edit of this.editsIn(event.ids)) edit.copies.push(event);
        break;
      case "drained":
        for (const edit of this.edits) {
          if (edit.device !== event.device || edit.outcome === undefined) continue;
          if (edit.page === event.page || edit.outcome.at + SHARED_MS < event.at) edit.savedAt ??= event.at;
        }
        break;
      case "closed":
        for (const edit of this.edits) edit.isOrphan ||= edit.page === event.page && edit.savedAt === undefined;
        break;
      case "discard":
        for (const edit of this.edits) edit.isDiscarded ||= edit.device === event.device && !isReached(edit);
        break;
      case "reaches":
      case "network":
      case "forgets":
      case "note":
      case "typed":
      case "saved":
      case "reads":
      case "joined":
      case "left":
      case "moved":
      case "sees":
      case "visibility":
        break;
    }
  }
}
