/**
 * All errors that callers can meet. Each has a name and a stable code, and its text says what happened, what
 * is safe and what to do. Between nodes only the code and the facts travel.
 */

import { SIBLINGS_MAX } from "./limits.ts";

/** The base of all errors that a caller can meet. `code` is stable; the text is for people and may change. */
export class TabringError extends Error {
  /** The name of the class. It follows from the code: "not-ready" is a NotReadyError. */
  override readonly name: string;
  readonly code: string;
  constructor(code: string, message: string) {
    super(message);
    this.name =
      new.target === TabringError
        ? "TabringError"
        : `${code.replace(/(?:^|-)./g, (start) => start.slice(-1).toUpperCase())}Error`;
    this.code = code;
  }
}

/** The key is empty, longer than 1,024 bytes of UTF-8, or not text. Nothing was sent. */
export class InvalidKeyError extends TabringError {
  constructor(message: string) {
    super("invalid-key", message);
  }
}

/** The value is larger than 1 MiB. Nothing was sent. */
export class ValueTooLargeError extends TabringError {
  constructor(bytes: number, bytesMax: number) {
    super(
      "value-too-large",
      `The value has ${bytes} bytes, over the limit of ${bytesMax}. Nothing was written. ` +
        "Split it over several keys, or store it elsewhere and keep its address here.",
    );
  }
}

/** r or w is not a whole number from 1 to n, or pr, pw or dw is not one from 0 to n. Nothing was sent. */
export class InvalidQuorumError extends TabringError {
  constructor(name: string, given: unknown, n: number, least = 1) {
    super(
      "invalid-quorum",
      `${name} is ${String(given)}, but must be a whole number from ${least} to n = ${n}. Nothing was sent. ` +
        "Leave it out for the default of the bucket or the cluster.",
    );
  }
}

/** The context cannot be read, or belongs to another key. Nothing was sent. */
export class InvalidContextError extends TabringError {
  constructor(message: string) {
    super("invalid-context", message);
  }
}

/** The operation id is not 32 lower-case hexadecimal digits. Nothing was sent. */
export class InvalidOperationError extends TabringError {
  constructor() {
    super(
      "invalid-operation",
      "The operation id is not 32 lower-case hexadecimal digits. Nothing was sent. " +
        "Leave it out to have one drawn, and repeat it only to retry the same put.",
    );
  }
}

/** One `operation` id was used for a different write. Nothing was written by this call. */
export class OperationReusedError extends TabringError {
  /** The id that was used twice. */
  readonly operation: string;
  constructor(operation: string) {
    super(
      "operation-reused",
      `The operation id ${operation} was already used for a different write. Nothing was written by this call. ` +
        "Give each write an id of its own, and repeat an id only to retry the same write.",
    );
    this.operation = operation;
  }
}

/** What is known about a request that did not reach its quorum. */
interface Shortfall {
  readonly operation: "get" | "put";
  readonly needed: number;
  readonly answered: readonly string[];
  readonly silent: readonly string[];
  readonly owners: { readonly needed: number; readonly answered: number };
  readonly strict: { readonly needed: number; readonly answered: number };
  /** Undefined if no node coordinated the request; `silent` then lists those that were asked to. */
  readonly coordinator: string | undefined;
  /** The silent nodes that did answer, but whose disk refused. */
  readonly refused: readonly string[];
  /** The silent nodes that the caller's node cannot reach. */
  readonly unreachable: readonly string[];
  /** The silent nodes that did not answer in time. */
  readonly late: readonly string[];
  /** The number of quorum members for the key. */
  readonly counted: number;
  /** The r or w of the request. `needed` is larger if pr, pw or dw require more. */
  readonly replicas: number;
  /** The put was given up before anything was written. */
  readonly unsent: boolean;
}

/** Too few replicas, or too few owners among them, answered in time. A put may still take effect. */
export class QuorumError extends TabringError {
  readonly operation: "get" | "put";
  readonly needed: number;
  readonly answered: readonly string[];
  readonly silent: readonly string[];
  /** The silent nodes that did answer, but whose disk refused. */
  readonly refused: readonly string[];
  /** How many answers had to come from owners that hold the partition (pr or pw), and how many did. */
  readonly ownersNeeded: number;
  readonly ownersAnswered: number;
  /** The same for strict commits (dw). */
  readonly strictNeeded: number;
  readonly strictAnswered: number;
  /** False for a get, and for a put that was given up before anything was written. */
  readonly mayTakeEffect: boolean;
  constructor(
    operation: "get" | "put",
    needed: number,
    answered: readonly string[],
    silent: readonly string[],
    owners: { readonly needed: number; readonly answered: number } = { needed: 0, answered: 0 },
    strict: { readonly needed: number; readonly answered: number } = { needed: 0, answered: 0 },
    circumstances: Partial<Shortfall> = { coordinator: "" },
  ) {
    const { refused = [], unreachable = [], counted = 0, replicas = needed, unsent = false } = circumstances;
    const { coordinator, late = silent.filter((node) => !refused.includes(node)) } = circumstances;
    const known = { coordinator, refused, unreachable, late, counted, replicas, unsent };
    const facts = { operation, needed, answered, silent, owners, strict, ...known };
    const mayTakeEffect = operation === "put" && !unsent;
    const safe = mayTakeEffect
      ? "It may still take effect, and what was acknowledged before is safe."
      : `Nothing was ${operation === "put" ? "written" : "changed"}.`;
    super("quorum", `${shortfallWords(facts)} ${safe} ${shortfallAdvice(facts)}`);
    this.operation = operation;
    this.needed = needed;
    this.answered = answered;
    this.silent = silent;
    this.refused = refused;
    this.ownersNeeded = owners.needed;
    this.ownersAnswered = owners.answered;
    this.strictNeeded = strict.needed;
    this.strictAnswered = strict.answered;
    this.mayTakeEffect = mayTakeEffect;
  }
}

function shortfallWords(facts: Shortfall): string {
  const { operation, needed, answered, silent, owners, strict, coordinator, refused, counted, unsent } = facts;
  const { unreachable, late } = facts;
  const isPut = operation === "put";
  const disks = refused.length === 1 ? "The disk" : "The disks";
  const [one, many] = isPut ? ["copy", "copies"] : ["reply", "replies"];
  const wanted = `The ${operation} needed ${needed} ${needed === 1 ? one : many}`;
  if (coordinator === undefined)
    return silent.length === 0
      ? `${wanted}, but no node accepted it in time.`
      : `${wanted} and was sent to ${shortNames(silent)}, which did not answer in time.`;
  if (unsent)
    return `The put needed ${owners.needed} owners that hold the partition of its key (pw), and fewer can be reached.`;
  if (onlyStandInsAnswered(facts))
    return (
      `The nodes that answered, ${shortNames(answered)}, know nothing of the key, ` +
      "but they only stand in for others."
    );
  const sentences = [
    `${wanted} and got ${answered.length}.`,
    owners.needed === 0
      ? ""
      : `Of owners that hold the partition it needed ${owners.needed} (${isPut ? "pw" : "pr"}) ` +
        `and got ${owners.answered}.`,
    strict.needed === 0 ? "" : `Of strict commits it needed ${strict.needed} (dw) and got ${strict.answered}.`,
    refused.length === 0
      ? ""
      : isPut
        ? `${disks} of ${shortNames(refused)} refused it: full or failing.`
        : `${disks} of ${shortNames(refused)} did not answer, or the copy there is damaged.`,
    unreachable.length === 0 ? "" : `${shortNames(unreachable)} cannot be reached.`,
    late.length === 0 ? "" : `${shortNames(late)} did not answer in time.`,
    isPut && counted > silent.length + answered.length
      ? "Other copies do not count, because their nodes do not answer reads yet."
      : "",
  ];
  return sentences.filter((sentence) => sentence !== "").join(" ");
}

function shortfallAdvice(facts: Shortfall): string {
  const { operation, answered, silent, owners, strict, coordinator, refused, replicas, unsent } = facts;
  const isPut = operation === "put";
  const again = isPut ? "Retry with the same operation id" : "Retry";
  if (coordinator === undefined) return `${again}.`;
  if (unsent) return "Retry when more of them are back or have copied the partition, or ask for fewer owners with pw.";
  if (onlyStandInsAnswered(facts)) return `Retry when one of ${shortNames(silent)} is back.`;
  const away = [...facts.unreachable, ...facts.late];
  const first =
    isPut && refused.length > 0
      ? `Free space there${away.length > 0 ? " or bring the others back" : ""}, then retry with the same operation id`
      : refused.length > 0
        ? "Retry: a damaged copy is mended as soon as a sound one is read"
        : away.length > 0
          ? `${again} when ${away.length === 1 ? "it is" : "they are"} back`
          : again;
  // Asking for fewer answers helps only if at least one node can give any.
  const isGiven = answered.length > 0 || (silent.includes(coordinator) && !refused.includes(coordinator));
  const fewer = [
    replicas > Math.max(1, answered.length) ? (isPut ? "w" : "r") : "",
    owners.answered < owners.needed ? (isPut ? "pw" : "pr") : "",
    strict.answered < strict.needed ? "dw" : "",
  ].filter((option) => option !== "");
  return isGiven && fewer.length > 0 ? `${first}, or ask for fewer with ${fewer.join(" and ")}.` : `${first}.`;
}

/** Stand-ins alone cannot say that a key is missing; a quorum member has to. */
function onlyStandInsAnswered({ operation, needed, answered, owners }: Shortfall): boolean {
  return operation === "get" && answered.length >= needed && owners.answered >= owners.needed;
}

function shortNames(nodes: readonly string[]): string {
  const names = nodes.map((node) => node.slice(0, 6));
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1) ?? ""}`;
}

/** The bucket's name, a number or a policy is invalid, or there are too many buckets. Nothing was changed. */
export class InvalidBucketError extends TabringError {
  constructor(fault: string) {
    super("invalid-bucket", `The bucket cannot be set: ${fault}. Nothing was changed, here or elsewhere.`);
  }
}

/** The bucket's siblings must be merged into one value, but this store lacks that merge. All siblings are safe. */
export class UnknownMergeError extends TabringError {
  /** The name of the merge; undefined if the bucket names none and the caller gave no `reconcile`. */
  readonly merge: string | undefined;
  constructor(key: string, siblings: number, merge: string | undefined) {
    super(
      "unknown-merge",
      (merge === undefined
        ? `${key} has ${siblings} siblings, and neither its bucket nor the caller says how to make one value of them. `
        : `${key} has ${siblings} siblings, which its bucket merges by "${merge}", ` +
          "but this store has no merge of that name. ") +
        "Nothing is lost and nothing was changed. Read them all with `get` of the store, or " +
        (merge === undefined
          ? "give `bucket` a `reconcile`."
          : `open the store with \`merges: { ${JSON.stringify(merge)}: ... }\`.`),
    );
    this.merge = merge;
  }
}

/** The key already has the maximum number of siblings. The write was refused; what is stored is safe. */
export class TooManySiblingsError extends TabringError {
  constructor(siblings: number) {
    super(
      "too-many-siblings",
      `The key has ${siblings} siblings, and a write may leave ${SIBLINGS_MAX} at most. ` +
        "Nothing was written and nothing is lost. " +
        "Read it, reconcile the siblings, and put the result with the context of that read.",
    );
  }
}

/** The node has not found its cluster yet, or is closing. Nothing was sent. */
export class NotReadyError extends TabringError {
  constructor(message: string) {
    super("not-ready", message);
  }
}

/** This node looks for members of its cluster and has found none so far. It goes on looking. Nothing was lost. */
export class NobodyThereError extends TabringError {
  constructor(why: string) {
    super("nobody-there", `${why} This node goes on looking, and nothing is lost.`);
  }
}

/** Too many requests are running at this node, or at every node that could take this one. It was not started. */
export class OverloadedError extends TabringError {
  constructor() {
    super(
      "overloaded",
      "Too many requests are under way at this node, or at the nodes that it asked. This one was not begun. " +
        "Wait for some of them to end, then retry.",
    );
  }
}

/** The call's `timeoutMs` was over while it waited for something other than the replies of nodes. */
export class TimedOutError extends TabringError {
  /** False if it is certain that nothing was written. */
  readonly mayTakeEffect: boolean;
  constructor(what: string, mayTakeEffect = false) {
    super(
      "timed-out",
      `The time limit (\`timeoutMs\`) was over while the call waited for ${what}. ` +
        `${mayTakeEffect ? "The write may still take effect" : "Nothing was changed"}. Retry with more time.`,
    );
    this.mayTakeEffect = mayTakeEffect;
  }
}

/** No node answers, and the device holds as many unsent writes as it can. The earlier writes are safe. */
export class OutboxFullError extends TabringError {
  /** False if it is certain that nothing was written. */
  readonly mayTakeEffect: boolean;
  constructor(rowsMax: number, bytesMax: number, mayTakeEffect: boolean) {
    super(
      "outbox-full",
      `No node answers, and the outbox of this device is full: it holds at most ${rowsMax} writes and ${bytesMax} ` +
        `bytes. ${mayTakeEffect ? "The write may still take effect" : "Nothing was written"}; earlier writes are ` +
        "safe. Retry when the device is online.",
    );
    this.mayTakeEffect = mayTakeEffect;
  }
}

/** The local store failed: no space left, a closed database, a damaged record. Acknowledged data is safe. */
export class StorageError extends TabringError {
  constructor(message: string) {
    super("storage", message);
  }
}

/** Bytes from outside cannot be read. They changed nothing. */
export class MalformedMessageError extends TabringError {
  constructor(message: string, code = "malformed-message") {
    super(code, message);
  }
}

/** This build does not know the message kind: a newer build sent it, or it is garbage. It changed nothing. */
export class UnknownMessageError extends MalformedMessageError {
  constructor(kind: number) {
    super(`Message kind ${kind} is unknown to this build. It was dropped and changed nothing.`, "unknown-message");
  }
}

/** The two ends of a link have no protocol version in common. */
export class ProtocolVersionError extends TabringError {
  constructor(ours: string, theirs: string) {
    super(
      "protocol-version",
      `The other side speaks protocol ${theirs}, this build ${ours}. ` +
        "The link was refused and nothing was exchanged. Reload both tabs to get the same build.",
    );
  }
}

/** The data on this disk was written by a newer build. It was left unchanged, and this node did not start. */
export class NewerFormatError extends TabringError {
  constructor(what: string, theirs: number, ours: number) {
    super(
      "newer-format",
      `The ${what} on this disk was written by a newer build: it has format ${theirs}, ` +
        `and this build reads up to ${ours}. Nothing was touched and all of it is safe. ` +
        "Reload the page to get the newer build; to go back on purpose, " +
        "let the newer one write the older format first (`writesProtocol`).",
    );
  }
}

/** A member's cluster has other parameters (n, r, w, partitions, placement, tokensPerNode). Nothing was exchanged. */
export class ParametersDifferError extends TabringError {
  constructor(difference: string) {
    super(
      "parameters-differ",
      `A member of another cluster is in the same room: ${difference}. ` +
        "Nothing was exchanged with it and what is stored is safe. " +
        "Give each cluster a name of its own, or open the store without the parameters that differ.",
    );
  }
}

/** A frame or message is larger than the protocol allows. It was dropped. */
export class OversizedError extends MalformedMessageError {
  constructor(message: string) {
    super(message, "oversized");
  }
}

/**
 * The browser refused a STUN or TURN server, or any WebRTC connection. The store goes on: links do without that server,
 * and are relayed if no direct one can be made.
 */
export class RtcRefusedError extends TabringError {
  /** The address in `iceServers` that was refused; undefined if the browser refuses connections without any too. */
  readonly url: string | undefined;

  constructor(url: string | undefined, cause: unknown) {
    super(
      "rtc-refused",
      url === undefined
        ? `The browser refuses WebRTC connections (${String(cause)}). Links are relayed. Check its settings.`
        : `The browser refuses the ICE server ${url} (${String(cause)}). Links do without it. ` +
            "Correct `iceServers`, or --ice of the server.",
    );
    this.url = url;
  }
}

/** One side of the link could not prove that it knows the cluster's secret. No data was exchanged. */
export class WrongSecretError extends TabringError {
  constructor(message: string) {
    super("wrong-secret", message);
  }
}

/** The archive cannot be restored. Nothing of it was. */
export class ArchiveError extends TabringError {}

/** These bytes are not a Tabring archive. */
export class NotAnArchiveError extends ArchiveError {
  constructor() {
    super(
      "not-an-archive",
      "These bytes are not a Tabring archive. Nothing was restored. Choose a file that was exported by Tabring.",
    );
  }
}

/** The archive was written by a newer build. */
export class NewerArchiveError extends ArchiveError {
  constructor(theirs: number, ours: number) {
    super(
      "newer-archive",
      `The archive has format ${theirs}, and this build reads up to ${ours}. ` +
        "Nothing was restored, and the archive is unchanged. Reload the page to get a newer build.",
    );
  }
}

/** Bits have changed, or chunks are missing, repeated or out of order. */
export class DamagedArchiveError extends ArchiveError {
  constructor(what: string) {
    super(
      "damaged-archive",
      `The archive is damaged: ${what}. Nothing was restored from it, and what the cluster has is safe. ` +
        "Take another copy of it.",
    );
  }
}

/** The archive has no end: the export was interrupted, or the file was cut off. */
export class TruncatedArchiveError extends ArchiveError {
  constructor(chunks: number) {
    super(
      "truncated-archive",
      `The archive ends after ${chunks} chunks, without its manifest: its export was interrupted, ` +
        "or the file was cut off. Nothing was restored from it, and what the cluster has is safe. " +
        "Take another copy of it.",
    );
  }
}

/** The source returned other bytes than when the archive was verified. */
export class ChangedArchiveError extends ArchiveError {
  constructor(keys: number) {
    super(
      "changed-archive",
      `The archive has changed since it was verified. By then ${keys} keys had been restored as ordinary writes, ` +
        "and nothing else was overwritten. " +
        "Restore again and pass the same bytes both times; keys that are already restored stay as they are.",
    );
  }
}

/** Too few nodes answer to be sure that no key is missing from a list. Nothing was changed. */
export class IncompleteListError extends TabringError {
  /** The nodes that were needed and did not answer, as far as they are known. */
  readonly unreached: readonly string[];
  constructor(bucket: string, unreached: readonly string[] = []) {
    super(
      "incomplete-list",
      `Too few nodes answer to list all keys of ${bucket}. Nothing was changed and all data is safe. ` +
        `Open the tabs or devices that have it, or give the bucket \`offline: "keep"\` to list what there is.`,
    );
    this.unreached = unreached;
  }
}

/**
 * A store follows at most 16,384 live values and lists at a time, and a member serves a limited number for others.
 * `list` rejects with this error. A live value reports it like an error of an event listener, is "offline", and becomes
 * "live" by itself when there is room.
 */
export class FollowLimitError extends TabringError {
  constructor(prefix: string) {
    super(
      "follow-limit",
      `${prefix} cannot be followed, because this store or a node that it needs follows too many live values and ` +
        "lists. Nothing was changed. Unsubscribe from some, or replace many live values by one live list.",
    );
  }
}

/**
 * Too few members could be read to be sure that no acknowledged write is missing. The exported archive has no
 * end, so that it cannot be restored; a rewind changes nothing.
 */
export class IncompleteGatheringError extends TabringError {
  readonly partition: number;
  readonly unread: readonly string[];
  constructor(partition: number, w: number, unread: readonly string[]) {
    super(
      "incomplete-gathering",
      `Partition ${partition} could not be read in full: ` +
        `${unread.map((id) => id.slice(0, 6)).join(", ")} did not answer in full in time, ` +
        `so that writes acknowledged by ${w} nodes may be missing. ` +
        "All data is safe: what was exported has no end and restores nothing, and nothing was rewound. " +
        `Bring the nodes back and try again, or export with incomplete: "tell", ` +
        "and the manifest will say what may be missing.",
    );
    this.partition = partition;
    this.unread = unread;
  }
}

/** The bucket cannot be rewound to this time: it lies before its history, or in the future. Nothing was changed. */
export class MomentNotCoveredError extends TabringError {
  readonly at: number;
  /** The earliest time that history covers (wall clock); undefined if none is kept. */
  readonly coveredFrom: number | undefined;
  constructor(bucket: string, at: number, coveredFrom: number | undefined, why: string) {
    super("moment-not-covered", `The bucket ${bucket} cannot be rewound to ${at}: ${why}. Nothing was changed.`);
    this.at = at;
    this.coveredFrom = coveredFrom;
  }
}

/** A node's votes for the tables. */
interface Votes {
  readonly node: string;
  readonly votes: number;
}

/** Too few of the tables' votes answered in time. What was answered before is safe. */
export class NoMajorityError extends TabringError {
  /** Votes that are needed: more than half of all. */
  declare readonly needed: number;
  declare readonly reached: readonly Votes[];
  declare readonly missing: readonly Votes[];
  /** False for a read, and for a write that no leader can have got. */
  declare readonly mayTakeEffect: boolean;
  /** Of a write: repeat it with this `operation`, and it takes effect once. */
  declare readonly operation: string | undefined;
  constructor(message: string, facts: Omit<NoMajorityError, keyof TabringError>) {
    super("no-majority", message);
    Object.assign(this, facts);
  }
}

/** A write was repeated so late that the tables cannot tell whether it was applied. It was not applied again. */
export class OutcomeUnknownError extends TabringError {
  /** An earlier try may have been applied. */
  readonly mayTakeEffect = true;
  readonly operation: string;
  constructor(message: string, operation: string) {
    super("outcome-unknown", message);
    this.operation = operation;
  }
}

/** No table has this name. Nothing was changed. */
export class NoTableError extends TabringError {
  constructor(message: string) {
    super("no-table", message);
  }
}

/** The request does not fit the table's settings or its item, or the recovery is not due. Nothing was changed. */
export class InvalidTableRequestError extends TabringError {
  constructor(message: string) {
    super("invalid-table-request", message);
  }
}

/** The tables have reached their size. The write was refused; reads and deletes still work. */
export class TablesFullError extends TabringError {
  constructor(message: string) {
    super("tables-full", message);
  }
}

/** The log no longer has the changes after this cursor. The items are safe. */
export class ChangesGoneError extends TabringError {
  constructor(message: string) {
    super("changes-gone", message);
  }
}
