/**
 * The record of a run: the public calls, their results, what pages showed, and the harness's faults. Every edit has
 * its own id, and a value is the list of the edits that have made it. All events are JSON, so real tabs can send them.
 */

/** Each item is an edit's id. A function that is not pure adds "~" and a random number or the time. */
export type Items = readonly string[];

/**
 * All but "put" and "delete" are updates, and all updates but "title" append an item. The last four read a field:
 * - "input": the page clears the field when the call has resolved.
 * - "cleared": the page clears it right after the call.
 * - "no-default": like "cleared", and the function throws if the key has no value.
 * - "title": like "cleared", and the field's text replaces the value.
 */
export type EditKind = "put" | "delete" | "pure" | "random" | "dated" | "input" | "cleared" | "no-default" | "title";

/** Computers that can reach each other, and no others. A browser without an open tab is in no group. */
export interface Group {
  /** The names of the browsers and keeping servers. */
  readonly hosts: readonly string[];
  /** Their running nodes that store data. */
  readonly nodes: readonly string[];
  readonly hasServer: boolean;
  /** True if they reach a signaling server that keeps no data. */
  readonly hasSignaling: boolean;
  /** True if their messages may still arrive in another group, as when only the replies are lost. */
  readonly maySend?: boolean;
}

export interface Call {
  readonly type: "call";
  readonly page: string;
  /** The browser's name, and "/" and its user if it has several. The pages of a device share an outbox. */
  readonly device: string;
  readonly key: string;
  readonly id: string;
  readonly kind: EditKind;
  /** True for the update that follows all faults and all other edits of its key. */
  readonly isLast: boolean;
}

export interface Shown {
  readonly type: "shown";
  readonly page: string;
  readonly device: string;
  readonly key: string;
  /** A "review" is a read after the faults, when the cluster is at rest. */
  readonly by: "get" | "live" | "update" | "review";
  readonly value: Items | undefined;
  /** The siblings that a review has found. The page does not show them. */
  readonly values?: readonly Items[];
  /** True if the nodes have confirmed it, so that even an empty result tells the page what the key holds. */
  readonly isConfirmed: boolean;
}

type OfEdit = { readonly key: string; readonly id: string };

export type Roster = "presence" | "awareness";

/** What a page logs of its Yjs document and its room (`typing-page.ts`). */
export type TypingEvent = { readonly page: string } &
  /** The user has typed the id and a semicolon. `isKept` if the store is open and the device has an outbox. */
  (
    | { readonly type: "typed"; readonly device: string; readonly id: string; readonly isKept: boolean }
    /** The provider has called the page's first `words` saved: on a quorum if `isSpread`, or else on the device. */
    | { readonly type: "saved"; readonly words: number; readonly isSpread: boolean }
    /** The text that the page shows when the cluster is at rest. */
    | { readonly type: "reads"; readonly text: string }
    /** The page has entered the room, or has created a provider. */
    | { readonly type: "joined"; readonly roster: Roster }
    /** The page's store has closed. */
    | { readonly type: "left" }
    | { readonly type: "moved"; readonly cursor: number }
    /** The other pages that the page now lists, with their cursors. */
    | { readonly type: "sees"; readonly roster: Roster; readonly cursors: Readonly<Record<string, number>> }
    | { readonly type: "visibility"; readonly isHidden: boolean }
  );

export type EditEvent =
  | TypingEvent
  | Call
  | Shown
  /** An update's function was given `input`, and appended `item`. */
  | (OfEdit & { readonly type: "run"; readonly page: string; readonly input: Items; readonly item: string })
  /** An update's function was given no value, and has no default. */
  | (OfEdit & { readonly type: "threw" })
  /** `answered` has the nodes that the result's report names, and `value` is the result of an update. */
  | (OfEdit & {
      readonly type: "resolved";
      readonly reached: boolean;
      readonly answered: readonly string[];
      readonly value?: Items | undefined;
    })
  | (OfEdit & { readonly type: "rejected"; readonly code: string; readonly mayTakeEffect: boolean })
  /** The page is still open, and its `unspread` is 0. */
  | { readonly type: "drained"; readonly page: string; readonly device: string }
  /** The store's `conflict` event. */
  | {
      readonly type: "conflict";
      readonly page: string;
      readonly key: string;
      readonly value: Items | undefined;
      readonly hidden: readonly Items[];
      readonly own: boolean;
    }
  /** The harness has closed, reloaded or killed the page. */
  | { readonly type: "closed"; readonly page: string }
  /** The harness has changed who can reach whom. In a log without these events, any edit may become a conflict. */
  | { readonly type: "network"; readonly groups: readonly Group[] }
  /** A node's disk has these edits for the first time. Only the simulator sees that. */
  | { readonly type: "stored"; readonly host: string; readonly node: string; readonly key: string; readonly ids: Items }
  /** The members with data that the page's `nodes()` now lists as reachable. `isLinked` if one is not its own node. */
  | {
      readonly type: "reaches";
      readonly page: string;
      readonly device: string;
      readonly nodes: readonly string[];
      readonly isLinked: boolean;
    }
  /** The server's floor has risen, through a purge or `forgetAfterMs`. */
  | { readonly type: "forgets" }
  /** The user signs out with `discardUnsent`. */
  | { readonly type: "discard"; readonly device: string }
  /** A fault or another remark, for the story of a failure. */
  | { readonly type: "note"; readonly text: string };

export type Logged<Event = EditEvent> = Event & { readonly at: number };

export interface FinalValue {
  readonly key: string;
  readonly value: Items | undefined;
  readonly values: readonly Items[];
  /** The hidden values that the `conflict` event announced during the final read. */
  readonly announced: readonly Items[];
}

/** An entry of `refusedWrites` at the end of the run. */
export interface Refusal {
  readonly device: string;
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: Items | undefined;
  readonly code: string;
}

export interface EditLog {
  /** The error codes of writes that the operator has disallowed by changing a role. */
  readonly disallowed: readonly string[];
  /** In the order in which they happened. */
  readonly events: readonly Logged[];
  readonly finals: readonly FinalValue[];
  readonly refusals: readonly Refusal[];
  /** The final text of the Yjs document. Undefined if no page has opened it. */
  readonly text?: string | undefined;
}
