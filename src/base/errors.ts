/**
 * The errors that callers can receive. Each has a name and a stable code. Its message says what happened, whether
 * anything was written, and what to do. Nodes send each other only the code and the details, never the message.
 */

import { SIBLINGS_MAX, SIBLING_BYTES_MAX } from "./limits.ts";

/** The base class of Tabring's errors. `code` is stable; the message is meant for people and may change. */
export class TabringError extends Error {
  /** The class name, derived from the code: "not-ready" becomes "NotReadyError". */
  override readonly name: string;
  /** A stable identifier for the kind of error, such as "quorum". */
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

/**
 * Why access was refused.
 *
 * - `rights`: the guest's role does not allow the action
 * - `limit`: the request exceeds a limit for guests
 * - `quota`: the person has reached the role's limit on stored bytes
 * - `invalid`: the server's check has refused the write; see `issues`
 * - `unchecked`: the role requires a check that no reachable member has
 * - `members-only`: the call needs the cluster's secret
 * - `invalid-grant`: the grant is corrupt, or was issued with another secret
 * - `revoked`, `expired`: the grant is no longer valid
 * - `unknown-role`: the members do not know the grant's role
 * - `too-many-links`: the person has too many tabs open
 * - `too-old`: only in `refusedWrites`, where the error is a {@link WriteTooOldError}
 */
export type AccessReason =
  | "rights"
  | "limit"
  | "quota"
  | "invalid"
  | "unchecked"
  | "members-only"
  | "invalid-grant"
  | "revoked"
  | "expired"
  | "unknown-role"
  | "too-old"
  | "too-many-links";

const USER_MESSAGES: Readonly<Partial<Record<AccessReason, string>>> = {
  limit: "This is more than your account allows.",
  quota: "Your storage is full.",
  unchecked: "The server cannot save this now.",
  "invalid-grant": "Your access is not valid.",
  revoked: "Your access has been revoked.",
  expired: "Your access has expired.",
  "too-many-links": "You have too many tabs open.",
  "too-old": "This change waited too long, and may not have been saved.",
};

function textOf(issues: readonly SchemaIssue[]): string {
  const texts = issues.map(({ message, path = [] }) => {
    const field = Array.from(path, (step) => String(typeof step === "object" ? step.key : step)).join(".");
    return field === "" ? message : `${field}: ${message}`;
  });
  return texts.join("; ");
}

function userMessageOf(reason: AccessReason, issues: readonly SchemaIssue[] = []): string {
  return textOf(issues) || (USER_MESSAGES[reason] ?? "You are not allowed to do this.");
}

/** A guest tried something that its role or its grant does not allow. */
export class AccessError extends TabringError {
  /** Why access was refused. */
  readonly reason: AccessReason;
  /** The name of the guest's role. */
  readonly role: string | undefined;
  /** What the guest tried, such as "write". */
  readonly action: string | undefined;
  /** The key, prefix, channel, table or document concerned. */
  readonly target: string | undefined;
  /** The patterns for which the role allows this action. */
  readonly allowed: readonly string[] | undefined;
  /** With the reason "invalid": the first issues that the server's check has found. */
  readonly issues: readonly SchemaIssue[] | undefined;
  /** An English sentence to show to the user, such as the check's own message. `message` is for developers. */
  readonly userMessage: string;
  /** True if the guest has lost its right during a write, of which an earlier attempt may have been stored. */
  declare readonly mayTakeEffect?: boolean;
  constructor(message: string, details: Pick<AccessError, "reason"> & Partial<Omit<AccessError, keyof TabringError>>) {
    super("access", message);
    this.reason = details.reason;
    this.role = details.role;
    this.action = details.action;
    this.target = details.target;
    this.allowed = details.allowed;
    this.issues = details.issues;
    this.userMessage = details.userMessage ?? userMessageOf(this.reason, this.issues);
    if (details.mayTakeEffect === true) this.mayTakeEffect = true;
  }
}

/** The key is empty, longer than 1,024 bytes of UTF-8, or not a valid string. Nothing was sent. */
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
        "Split it over several keys, or store it elsewhere and save a reference to it.",
    );
  }
}

/** `r` or `w` is not an integer from 1 to n, or `pr`, `pw` or `dw` is not an integer from 0 to n. Nothing was sent. */
export class InvalidQuorumError extends TabringError {
  constructor(name: string, given: unknown, n: number, least = 1) {
    super(
      "invalid-quorum",
      `${name} is ${String(given)}, but must be a whole number from ${least} to n = ${n}. Nothing was sent. ` +
        "Omit it to use the bucket's or the cluster's default.",
    );
  }
}

/** The context is malformed or belongs to a different key. Nothing was sent. */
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
        "Omit it to generate one, and reuse an id only to retry the same put.",
    );
  }
}

/** An `operation` id was reused for a different write. Nothing was written by this call. */
export class OperationReusedError extends TabringError {
  /** The id that was used twice. */
  readonly operation: string;
  constructor(operation: string) {
    super(
      "operation-reused",
      `The operation id ${operation} was already used for a different write. Nothing was written by this call. ` +
        "Use a new id for each write, and reuse an id only to retry the same write.",
    );
    this.operation = operation;
  }
}

/** The details of a request that did not reach its quorum. */
interface Shortfall {
  readonly operation: "get" | "put";
  readonly needed: number;
  readonly answered: readonly string[];
  readonly silent: readonly string[];
  readonly owners: { readonly needed: number; readonly answered: number };
  readonly strict: { readonly needed: number; readonly answered: number };
  /** Undefined if no node coordinated the request. `silent` then lists the nodes that were asked to coordinate. */
  readonly coordinator: string | undefined;
  /** The nodes in `silent` that did reply, but with a disk error. */
  readonly refused: readonly string[];
  /** The servers in `refused` that have reached their data limit, and those whose disk is full. */
  readonly atDataLimit: readonly string[];
  readonly onFullDisk: readonly string[];
  /** The nodes in `silent` that the caller's node cannot reach. */
  readonly unreachable: readonly string[];
  /** The nodes in `silent` that did not reply in time. */
  readonly late: readonly string[];
  /** Whether the request ended while reachable nodes still had time to reply, because it could no longer succeed. */
  readonly isCutShort: boolean;
  /** The number of quorum members for the key. */
  readonly counted: number;
  /** The r or w of the request. `needed` is larger if pr, pw or dw require more. */
  readonly replicas: number;
  /** True if the request failed immediately because too few owners were available. Nothing was written. */
  readonly unsent: boolean;
}

/** Too few replicas, or too few of the key's owners, replied in time. A put may still take effect. */
export class QuorumError extends TabringError {
  /** The kind of request that failed. */
  readonly operation: "get" | "put";
  /** The number of replies that the request required. */
  readonly needed: number;
  /** The ids of the nodes that replied successfully. */
  readonly answered: readonly string[];
  /** The ids of the nodes that did not reply successfully. */
  readonly silent: readonly string[];
  /** The nodes in `silent` that did reply, but with a disk error. */
  readonly refused: readonly string[];
  /** The servers in `refused` that have reached their data limit. Their disks are sound. */
  readonly atDataLimit: readonly string[];
  /** The number of replies required from owners that hold the partition (`pr` or `pw`). */
  readonly ownersNeeded: number;
  /** The number of such owners that replied. */
  readonly ownersAnswered: number;
  /** The number of replicas that had to flush the write to disk (`dw`). */
  readonly strictNeeded: number;
  /** The number of replicas that flushed the write to disk. */
  readonly strictAnswered: number;
  /** False for a get, and for a put that was abandoned before anything was written. */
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
    const { atDataLimit = [], onFullDisk = [], isCutShort = false } = circumstances;
    const known = { coordinator, refused, atDataLimit, onFullDisk, unreachable, late, counted, replicas, unsent };
    const facts = { operation, needed, answered, silent, owners, strict, isCutShort, ...known };
    const mayTakeEffect = operation === "put" && !unsent;
    const safe = mayTakeEffect
      ? "The write may still take effect. Earlier acknowledged writes are safe."
      : `Nothing was ${operation === "put" ? "written" : "changed"}.`;
    super("quorum", `${shortfallMessage(facts)} ${safe} ${shortfallAdvice(facts)}`);
    this.operation = operation;
    this.needed = needed;
    this.answered = answered;
    this.silent = silent;
    this.refused = refused;
    this.atDataLimit = atDataLimit;
    this.ownersNeeded = owners.needed;
    this.ownersAnswered = owners.answered;
    this.strictNeeded = strict.needed;
    this.strictAnswered = strict.answered;
    this.mayTakeEffect = mayTakeEffect;
  }
}

function shortfallMessage(facts: Shortfall): string {
  const { operation, needed, answered, silent, owners, strict, coordinator, counted, unsent } = facts;
  const { unreachable, late, atDataLimit, onFullDisk } = facts;
  const refused = facts.refused.filter((node) => !atDataLimit.includes(node) && !onFullDisk.includes(node));
  const isPut = operation === "put";
  const disks = refused.length === 1 ? "The disk" : "The disks";
  const [one, many] = isPut ? ["copy", "copies"] : ["reply", "replies"];
  const wanted = `The ${operation} needed ${needed} ${needed === 1 ? one : many}`;
  if (coordinator === undefined)
    return silent.length === 0
      ? `${wanted}, but no node accepted it in time.`
      : `${wanted} and was sent to ${shortNames(silent)}, which did not answer in time.`;
  const option = isPut ? "pw" : "pr";
  if (unsent)
    return `The ${operation} needed ${owners.needed} owners of the key (${option}), but too few are available.`;
  if (onlyFallbacksAnswered(facts))
    return `No replica of this key could be reached; only fallback nodes replied (${shortNames(answered)}).`;
  const got = (count: number) => (facts.isCutShort ? "" : ` and got ${count}`);
  const sentences = [
    facts.isCutShort ? `${wanted}, but too few nodes are available.` : `${wanted} and got ${answered.length}.`,
    owners.needed === 0 ? "" : `It needed ${owners.needed} from the key's owners (${option})${got(owners.answered)}.`,
    strict.needed === 0 ? "" : `It needed ${strict.needed} flushed to disk (dw)${got(strict.answered)}.`,
    ...atDataLimit.map((node) => `The server ${shortNames([node])} has reached its data limit.`),
    ...onFullDisk.map((node) => `The disk of the server ${shortNames([node])} is full.`),
    refused.length === 0
      ? ""
      : isPut
        ? `${disks} of ${shortNames(refused)} rejected the write (full or failing).`
        : `${disks} of ${shortNames(refused)} did not answer, or the stored copy is corrupt.`,
    unreachable.length === 0 ? "" : `${shortNames(unreachable)} cannot be reached.`,
    late.length === 0 ? "" : `${shortNames(late)} did not answer in time.`,
    isPut && counted > silent.length + answered.length
      ? "Other copies do not count, because their nodes are not serving reads yet."
      : "",
  ];
  return sentences.filter((sentence) => sentence !== "").join(" ");
}

function shortfallAdvice(facts: Shortfall): string {
  const { operation, answered, silent, owners, strict, coordinator, refused, replicas, unsent } = facts;
  const isPut = operation === "put";
  const again = isPut ? "Retry with the same operation id" : "Retry";
  if (coordinator === undefined) return `${again}.`;
  if (unsent) return `Retry when more owners are back or have copied the partition, or lower ${isPut ? "pw" : "pr"}.`;
  if (onlyFallbacksAnswered(facts)) return `Retry when one of ${shortNames(silent)} is back.`;
  const away = [...facts.unreachable, ...facts.late];
  const atLimit = "Delete keys or restart the server with a larger --data-limit";
  const limits = facts.atDataLimit.length;
  const makeRoom =
    limits === 0 ? "Free disk space" : limits < refused.length ? `${atLimit}, or free disk space` : atLimit;
  const first =
    isPut && refused.length > 0
      ? `${makeRoom}${away.length > 0 ? " or bring the others back" : ""}, then retry with the same operation id`
      : refused.length > 0
        ? "Retry: a corrupt copy is repaired as soon as an intact copy is read"
        : away.length > 0
          ? `${again} when ${away.length === 1 ? "that node is" : "those nodes are"} back`
          : again;
  // Asking for fewer answers helps only if at least one node can give any.
  const canAnswer = answered.length > 0 || (silent.includes(coordinator) && !refused.includes(coordinator));
  const fewer = [
    replicas > Math.max(1, answered.length) ? (isPut ? "w" : "r") : "",
    owners.answered < owners.needed ? (isPut ? "pw" : "pr") : "",
    strict.answered < strict.needed ? "dw" : "",
  ].filter((option) => option !== "");
  return canAnswer && fewer.length > 0 ? `${first}, or lower ${fewer.join(" and ")}.` : `${first}.`;
}

/** Fallback nodes alone cannot establish that a key is missing. That takes a reply from a quorum member. */
function onlyFallbacksAnswered({ operation, needed, answered, owners }: Shortfall): boolean {
  return operation === "get" && answered.length >= needed && owners.answered >= owners.needed;
}

function shortNames(nodes: readonly string[]): string {
  const names = nodes.map((node) => node.slice(0, 6));
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1) ?? ""}`;
}

/** A bucket's name, quorum or policy is invalid, or there are too many buckets. Nothing was changed. */
export class InvalidBucketError extends TabringError {
  constructor(fault: string) {
    super("invalid-bucket", `The bucket cannot be configured: ${fault}. Nothing was changed.`);
  }
}

/** The key's siblings must be merged into one value, but this store has no function for it. No sibling is lost. */
export class UnknownMergeError extends TabringError {
  /** The name of the missing merge. Undefined if the bucket names none and the caller passed no `reconcile`. */
  readonly merge: string | undefined;
  constructor(key: string, siblings: number, merge: string | undefined) {
    super(
      "unknown-merge",
      (merge === undefined
        ? `${key} has ${siblings} siblings, but neither its bucket nor the caller defines how to merge them. `
        : `${key} has ${siblings} siblings, which its bucket merges with "${merge}", ` +
          "but this store has no merge function of that name. ") +
        "Nothing is lost and nothing was changed. Read all siblings with `store.get`, or " +
        (merge === undefined
          ? "pass the `reconcile` option to `store.bucket`."
          : `open the store with \`merges: { ${JSON.stringify(merge)}: ... }\`.`),
    );
    this.merge = merge;
  }
}

/** The key's siblings are already too many or too large. The write was rejected, and stored data is safe. */
export class TooManySiblingsError extends TabringError {
  constructor(siblings: number, key?: string) {
    const [member, guest] = [SIBLING_BYTES_MAX.member / 2 ** 20, SIBLING_BYTES_MAX.guest / 2 ** 20];
    super(
      "too-many-siblings",
      `The key ${key === undefined ? "" : `${JSON.stringify(key)} `}has ${siblings} siblings, and the limit is ` +
        `${SIBLINGS_MAX}, or ${member} MiB of values together (${guest} MiB for a guest). ` +
        "Nothing was written and nothing is lost. " +
        "Read the key, reconcile the siblings, and put the result with the context of that read.",
    );
  }
}

/** The node has not found its cluster yet, or is closing. Nothing was sent. */
export class NotReadyError extends TabringError {
  constructor(message: string) {
    super("not-ready", message);
  }
}

/** This node has not found any member of its cluster yet, and keeps looking. Nothing was lost. */
export class NobodyThereError extends TabringError {
  constructor(why: string) {
    super("nobody-there", `${why} This node keeps looking for members, and nothing is lost.`);
  }
}

/** Too many requests are in flight at this node, or at every possible coordinator. The request was not started. */
export class OverloadedError extends TabringError {
  constructor() {
    super(
      "overloaded",
      "Too many requests are in flight at this node or at the nodes it contacted. The request was not started. " +
        "Wait for some requests to finish, then retry.",
    );
  }
}

/** The call's `timeoutMs` expired while the call was waiting for something other than replies from nodes. */
export class TimedOutError extends TabringError {
  /** False if it is certain that nothing was written. */
  readonly mayTakeEffect: boolean;
  constructor(what: string, mayTakeEffect = false) {
    super(
      "timed-out",
      `The call timed out while waiting for ${what}. ` +
        `${mayTakeEffect ? "The write may still take effect" : "Nothing was changed"}. Retry with a larger timeoutMs.`,
    );
    this.mayTakeEffect = mayTakeEffect;
  }
}

/** The write would have to wait in this device's outbox, which is full. Earlier writes are safe. */
export class OutboxFullError extends TabringError {
  /** False if it is certain that nothing was written. */
  readonly mayTakeEffect: boolean;
  constructor(limit: string, mayTakeEffect: boolean) {
    super(
      "outbox-full",
      `This device's outbox is full: it holds at most ${limit}. ` +
        `${mayTakeEffect ? "The write may still take effect" : "Nothing was written"}; earlier writes are safe. ` +
        "Retry when the device is online, and other nodes are reachable.",
    );
    this.mayTakeEffect = mayTakeEffect;
  }
}

/** Reported by the event `undeliverable`: an offline `create` was dropped, because the key already had a value. */
export class KeyExistsError extends TabringError {
  constructor(key: string) {
    super(
      "key-exists",
      `${JSON.stringify(key)} was created offline, but it already existed. The existing value is unchanged, and the ` +
        "offline value was dropped. Use `update` or `put` to change the key.",
    );
  }
}

/** The function of an `update` had to run after its call, and something that it reads had changed by then. */
export class UnrepeatableUpdateError extends TabringError {
  /** True if the function's first result was sent, and no node has answered. */
  readonly mayTakeEffect: boolean;
  constructor(key: string, mayTakeEffect = false, thrown?: { readonly cause: unknown }) {
    const [why, advice] = thrown
      ? ["has thrown (see `cause`)", "Read the key to see whether it has the change."]
      : [
          "reads something that has changed since the call, such as a form field",
          "Read the field into a constant before the call, and use that in the function.",
        ];
    super(
      "unrepeatable-update",
      `The function of an update of ${JSON.stringify(key)} had to run again on the stored value, but it ${why}. ` +
        `${mayTakeEffect ? "Its first result was sent, and may still take effect" : "Nothing was written"}. ${advice}`,
    );
    if (thrown) this.cause = thrown.cause;
    this.mayTakeEffect = mayTakeEffect;
  }
}

/** Reported by the event `undeliverable`: an offline removal left a value in place that the device had never seen. */
export class UnseenValueError extends TabringError {
  constructor(key: string) {
    super(
      "unseen-value",
      `A delete or removal in ${JSON.stringify(key)} was made offline, before this device had read the key. The key ` +
        "has a value that may be newer, so that value was kept. To remove it, read the key and repeat the call.",
    );
  }
}

/**
 * A write was first sent before the cluster last forgot deleted data, and was never confirmed. It has the fields of an
 * {@link AccessError}, so that one handler can show all `refusedWrites`.
 */
export class WriteTooOldError extends TabringError {
  /** An English sentence to show to the user. */
  readonly userMessage: string = userMessageOf("too-old");
  /** Always "too-old". */
  readonly reason: AccessReason = "too-old";
  /** Always undefined. */
  readonly role: string | undefined;
  /** Always "write". */
  readonly action: string | undefined = "write";
  /** The key. */
  readonly target: string | undefined;
  /** Always undefined. */
  readonly allowed: readonly string[] | undefined;
  constructor(key: string) {
    super(
      "write-too-old",
      `The write to ${JSON.stringify(key)} was first sent before the cluster last forgot deleted data. It may have ` +
        "been stored and deleted since, so it was not applied again. Read the key, and retry the write if you still " +
        "want it.",
    );
    this.target = key;
  }
}

/** `signOut` or `forgetCluster` would have deleted what may exist only on this device, and has kept it. */
export class UnsentWritesError extends TabringError {
  /** The number of writes that are waiting to be sent, as in `unspread`. */
  readonly unsent: number;
  /** The number of writes that members refused, as in `refusedWrites`. */
  readonly refused: number;
  /** For `forgetCluster`, the number of this browser's nodes whose data no other member has taken over. */
  readonly replicas: number;
  /** `replicas` is undefined for `signOut`. */
  constructor(unsent: number, refused: number, replicas?: number) {
    // A refused write is never sent again by itself, so waiting would not help.
    const remedy = refused > 0 ? "Retry or discard each of `refusedWrites`" : "Sign out when they have been sent";
    const writes = `${unsent} unsent and ${refused} refused`;
    super(
      "unsent-writes",
      replicas === undefined
        ? `Signing out would lose writes that are on this device: ${writes}. Nothing was changed. ${remedy}, or pass ` +
            "`discardUnsent: true` to delete them."
        : `This browser may have the only copy of the cluster's data: ${writes} writes, and ${replicas} of its ` +
            "replicas that no member has taken over. They were kept. Open the store while another member is online " +
            "and retry, or pass `confirm` or `discardUnsent: true` to delete them.",
    );
    this.unsent = unsent;
    this.refused = refused;
    this.replicas = replicas ?? 0;
  }
}

/** One reason why a value does not match a schema, as the validator reported it. */
export interface SchemaIssue {
  readonly message: string;
  /** Where in the value the issue is. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** A value that was being written, or a stored value that was read, does not match the schema. Nothing was changed. */
export class SchemaError extends TabringError {
  /** The validator's issues. */
  declare readonly issues: readonly SchemaIssue[];
  /** "write" if the caller's value was rejected, and "read" if the stored value is invalid. */
  declare readonly during: "read" | "write";
  /** The invalid value. */
  declare readonly value: unknown;
  /** True if the stored value has a newer version than the schema. The page should ask for a reload. */
  declare readonly newer: boolean;
  /** An English text to show to the user, without the key. For a write, it has the schema's own messages. */
  declare readonly userMessage: string;
  constructor(
    subject: string,
    issues: readonly SchemaIssue[],
    during: "read" | "write",
    value: unknown,
    newer = false,
  ) {
    const shown = textOf(issues.slice(0, 3));
    const repair = during === "read" ? "Convert it with `upgrade`, overwrite it or delete it." : "Correct the value.";
    super(
      "schema",
      `The ${during === "read" ? "stored" : "new"} value of ${subject} ` +
        `${newer ? "is from a newer version of the application" : "does not match the schema"} ` +
        `(${shown}). Nothing was changed. ${newer ? "Reload the page to get the current schema." : repair}`,
    );
    const unreadable = newer ? "Reload the page to get its latest version." : "This data cannot be read.";
    Object.assign(this, {
      issues,
      during,
      value,
      newer,
      userMessage: during === "write" && !newer ? shown : unreadable,
    });
  }
}

/** A `putMany`, `deleteMany` or `clear` stopped before it had written every key. Completed writes are not undone. */
export class BulkWriteError extends TabringError {
  /** The keys that were written or deleted, in the order of the call. */
  declare readonly written: readonly string[];
  /** The keys that were certainly left unchanged. */
  declare readonly unwritten: readonly string[];
  /** The keys whose write failed or was abandoned, but may still take effect. */
  declare readonly uncertain: readonly string[];
  /** The first error, or the reason of the aborted signal. */
  declare readonly cause: unknown;
  constructor(keys: Pick<BulkWriteError, "written" | "unwritten" | "uncertain">, cause: unknown) {
    super(
      "bulk-write",
      `The call stopped with ${keys.written.length} keys written, ${keys.unwritten.length} unwritten and ` +
        `${keys.uncertain.length} uncertain. Retry the keys in \`unwritten\` and \`uncertain\`. ` +
        `The first failure was: ${String(cause)}`,
    );
    Object.assign(this, keys, { cause });
  }
}

/** Local storage failed: the disk is full, the database is closed or a record is corrupt. Acknowledged data is safe. */
export class StorageError extends TabringError {
  constructor(message: string) {
    super("storage", message);
  }
}

/** Received bytes could not be decoded. Nothing was changed. */
export class MalformedMessageError extends TabringError {
  constructor(message: string, code = "malformed-message") {
    super(code, message);
  }
}

/** The message kind is unknown to this build: it is from a newer build, or it is corrupt. Nothing was changed. */
export class UnknownMessageError extends MalformedMessageError {
  constructor(kind: number) {
    super(`Message kind ${kind} is unknown to this build. It was dropped and changed nothing.`, "unknown-message");
  }
}

/** Who speaks another protocol. A "stranger" has not proved that it holds the cluster's secret. */
export type ProtocolSpeaker = "server" | "tab" | "peer" | "stranger";

const SPEAKERS = { server: "The server", tab: "Another tab", peer: "Another node", stranger: "Another node" };

/** The other end speaks another version of the protocol, so nothing was exchanged. */
export class ProtocolVersionError extends TabringError {
  /** The other end's version, if it has named one. */
  readonly theirs: number | undefined;
  /** Set if this side is the outdated one. Anybody can claim a newer version, so a stranger's claim does not count. */
  readonly newer: Exclude<ProtocolSpeaker, "stranger"> | undefined;
  constructor(ours: number, theirs: number | undefined, speaker: ProtocolSpeaker) {
    const isHigher = theirs !== undefined && theirs > ours;
    const newer = isHigher && speaker !== "stranger" ? speaker : undefined;
    const versions = theirs === undefined ? "" : ` (protocol ${theirs}, not ${ours})`;
    const [release, advice] = newer
      ? ["runs a newer", " Reload this page, or upgrade this program."]
      : isHigher
        ? ["claims to run a newer", ""]
        : ["runs an older", speaker === "server" ? " Its operator must upgrade it." : " It needs a reload or upgrade."];
    super(
      "protocol-version",
      `${SPEAKERS[speaker]} ${release} release of Tabring${versions}, so nothing was exchanged.${advice}`,
    );
    this.theirs = theirs;
    this.newer = newer;
  }
}

/** The data on this disk was written by a newer build. It was left unchanged, and this node did not start. */
export class NewerFormatError extends TabringError {
  constructor(what: string, theirs: number, ours: number) {
    super(
      "newer-format",
      `The ${what} on this disk was written by a newer build: it has format ${theirs}, ` +
        `and this build reads up to ${ours}. Nothing was changed and the data is safe. ` +
        "Reload the page, or start the newer release. To go back, restore a copy from before the upgrade.",
    );
  }
}

/** A peer's cluster has different parameters (n, r, w, partitions, placement, tokensPerNode). Nothing was exchanged. */
export class ParametersDifferError extends TabringError {
  constructor(difference: string) {
    super(
      "parameters-differ",
      `A member of another cluster is using the same cluster id: ${difference}. ` +
        "Nothing was exchanged with it, and stored data is safe. " +
        "Give each cluster a unique id, or omit the parameters that differ.",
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
 * The browser rejected a STUN or TURN server, or WebRTC connections altogether. The store keeps working: it connects
 * without that server, and uses a relay when a direct link is impossible.
 */
export class RtcRefusedError extends TabringError {
  /** The rejected address from `iceServers`. Undefined if the browser also rejects connections without ICE servers. */
  readonly url: string | undefined;

  constructor(url: string | undefined, cause: unknown) {
    super(
      "rtc-refused",
      url === undefined
        ? `The browser refuses WebRTC connections (${String(cause)}). Links are relayed instead. Check its settings.`
        : `The browser refuses the ICE server ${url} (${String(cause)}). Links are made without it. ` +
            "Correct `iceServers` or the server's --ice flag.",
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

/**
 * The base class of errors for an archive that cannot be restored. Nothing was restored, except where a
 * {@link ChangedArchiveError} says otherwise.
 */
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

/** The archive is corrupt: its bytes were altered, or chunks are missing, repeated or out of order. */
export class DamagedArchiveError extends ArchiveError {
  constructor(what: string) {
    super(
      "damaged-archive",
      `The archive is corrupt: ${what}. Nothing was restored, and the cluster's data is safe. ` +
        "Use another copy of the archive.",
    );
  }
}

/** The archive is incomplete: the export was interrupted, or the file was truncated. */
export class TruncatedArchiveError extends ArchiveError {
  constructor(chunks: number) {
    super(
      "truncated-archive",
      `The archive ends after ${chunks} chunks, without its manifest: its export was interrupted, ` +
        "or the file was truncated. Nothing was restored, and the cluster's data is safe. " +
        "Use another copy of the archive.",
    );
  }
}

/** The archive source returned different bytes during the restore than during verification. */
export class ChangedArchiveError extends ArchiveError {
  constructor(keys: number) {
    super(
      "changed-archive",
      `The archive has changed since it was verified. ${keys} keys were already restored as ordinary writes, ` +
        "and nothing else was overwritten. " +
        "Restore again and pass the same bytes both times; restored keys are left unchanged.",
    );
  }
}

/** Too few nodes replied to guarantee that a list contains every key. Nothing was changed. */
export class IncompleteListError extends TabringError {
  /** The required nodes that did not reply, as far as they are known. */
  readonly unreached: readonly string[];
  constructor(bucket: string, unreached: readonly string[] = [], option: string | null = '`offline: "keep"`') {
    super(
      "incomplete-list",
      `Too few nodes replied to list all keys of ${bucket}. Nothing was changed and all data is safe. ` +
        `Open the tabs or devices that hold the data${option ? `, or set ${option} to accept a partial list` : ""}.`,
    );
    this.unreached = unreached;
  }
}

/** `exportJson` would have returned a file that lacks something, or may do so. */
export class IncompleteExportError extends TabringError {
  /** One sentence for each gap. */
  readonly missing: readonly string[];
  constructor(missing: readonly string[]) {
    super(
      "incomplete-export",
      `The export would be incomplete. ${missing.join(" ")} Nothing was exported. Pass \`incomplete: "accept"\` to ` +
        "export what is available, or use `store.export` for an archive of every kind of data.",
    );
    this.missing = missing;
  }
}

/** `importJson` has refused its file, and has written nothing. */
export class InvalidJsonError extends TabringError {
  /** The line of the fault, counted from 1. Undefined if the fault concerns the whole file. */
  readonly line: number | undefined;
  constructor(fault: string, line?: number) {
    super("invalid-json", `The file cannot be imported: ${fault}. Nothing was written.`);
    this.line = line;
  }
}

/**
 * Too many live values and lists are subscribed. A store supports at most 16,384 at a time, and each member serves a
 * limited number for other nodes.
 *
 * `list` rejects with this error. A live value reports it like an error thrown by an event listener, changes to
 * "offline", and returns to "live" automatically when capacity is available.
 */
export class FollowLimitError extends TabringError {
  constructor(prefix: string) {
    super(
      "follow-limit",
      `${prefix} cannot be watched, because this store or a node it depends on has too many live values and ` +
        "lists, or too large ones. Nothing was changed. Unsubscribe from some, give long lists a `limit`, or replace " +
        "many live values with one live list. If the limit is a server's, its log names the option.",
    );
  }
}

/**
 * An export or rewind could not read enough members to guarantee that every acknowledged write is included. The
 * exported archive is incomplete and cannot be restored. A rewind changes nothing.
 */
export class IncompleteGatheringError extends TabringError {
  /** The partition that could not be read in full. For the tables, the number after the last partition. */
  readonly partition: number;
  /** The ids of the nodes that did not finish answering in time. */
  readonly unread: readonly string[];
  /** Set if the archive was written to its end and can be restored, but may have only a part of these keys. */
  declare readonly partialKeys?: readonly string[];
  constructor(partition: number, w: number, unread: readonly string[], message?: string) {
    super(
      "incomplete-gathering",
      message ??
        `Partition ${partition} could not be read in full: ` +
          `${unread.map((id) => id.slice(0, 6)).join(", ")} did not finish answering in time, ` +
          `so writes acknowledged by ${w} nodes may be missing. ` +
          "Stored data is safe and nothing was rewound, but an export is incomplete and cannot be restored. " +
          `Bring the nodes back and retry, or export with incomplete: "tell" ` +
          "to record the gaps in the manifest.",
    );
    this.partition = partition;
    this.unread = unread;
  }
}

/** The bucket cannot be rewound to a time before its retained history or in the future. Nothing was changed. */
export class MomentNotCoveredError extends TabringError {
  /** The requested time, in milliseconds since 1970. */
  readonly at: number;
  /** The earliest wall-clock time that the history covers. Undefined if the bucket keeps no history. */
  readonly coveredFrom: number | undefined;
  /** `shownAt` is `at` as a date. The caller formats it, because this layer may not use `Date`. */
  constructor(bucket: string, at: number, coveredFrom: number | undefined, why: string, shownAt = String(at)) {
    super("moment-not-covered", `The bucket ${bucket} cannot be rewound to ${shownAt}: ${why}. Nothing was changed.`);
    this.at = at;
    this.coveredFrom = coveredFrom;
  }
}

/** The number of votes that a node has in the tables' consensus group. */
interface Votes {
  readonly node: string;
  readonly votes: number;
}

/** A majority of the tables' votes could not be reached in time. Earlier acknowledged writes are safe. */
export class NoMajorityError extends TabringError {
  /** The number of votes required: more than half of the total. */
  declare readonly needed: number;
  /** The voters that were reached. */
  declare readonly reached: readonly Votes[];
  /** The voters that were not reached. */
  declare readonly missing: readonly Votes[];
  /** False for a read, and for a write that cannot have reached any leader. */
  declare readonly mayTakeEffect: boolean;
  /** For a write, the id to retry with. A retry with this `operation` takes effect at most once. */
  declare readonly operation: string | undefined;
  constructor(message: string, facts: Omit<NoMajorityError, keyof TabringError>) {
    super("no-majority", message);
    Object.assign(this, facts);
  }
}

/** A write was retried too late for the tables to tell whether it had been applied. It was not applied again. */
export class OutcomeUnknownError extends TabringError {
  /** Always true, because an earlier attempt may have been applied. */
  readonly mayTakeEffect = true;
  /** The operation id of the write. */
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

/** The request conflicts with the table's settings or the item, or a recovery is not needed. Nothing was changed. */
export class InvalidTableRequestError extends TabringError {
  constructor(message: string) {
    super("invalid-table-request", message);
  }
}

/** The tables have reached their size limit. The write was rejected; reads and deletes still work. */
export class TablesFullError extends TabringError {
  constructor(message: string) {
    super("tables-full", message);
  }
}

/** A table has used up its `capacity` for the moment, so the request was not served. */
export class ThrottledError extends TabringError {
  /** The table whose capacity is used up. */
  declare readonly table: string;
  /** How long to wait before a retry. Other callers may still use the new capacity first. */
  declare readonly retryAfterMs: number;
  /** True only if another attempt of this write is unaccounted for. */
  declare readonly mayTakeEffect: boolean;
  /** For a write, the id to retry with. A retry with this `operation` takes effect at most once. */
  declare readonly operation: string | undefined;
  constructor(message: string, facts: Omit<ThrottledError, keyof TabringError>) {
    super("throttled", message);
    Object.assign(this, facts);
  }
}

/** A table's history could not be read or restored. The source table is unchanged, and no partial table exists. */
export class TableRestoreError extends TabringError {
  /**
   * What went wrong. After "unavailable" and "interrupted", the new table may still appear, complete.
   *
   * - "no-server": the cluster has no server that keeps the history and backups of tables.
   * - "no-history": the table has no history.
   * - "not-covered": the moment is too old, in the future, or in a gap.
   * - "exists": the new name is taken.
   * - "corrupt": a checksum failed.
   * - "failed": the tables are full, or the restore was cancelled.
   * - "unavailable": the server did not answer, is busy, or has no current copy of the tables.
   * - "interrupted": the server stopped, failed or lost the tables' leader during the restore.
   */
  readonly reason:
    | "no-server"
    | "no-history"
    | "not-covered"
    | "exists"
    | "corrupt"
    | "failed"
    | "unavailable"
    | "interrupted";
  constructor(reason: TableRestoreError["reason"], message: string) {
    super("table-restore", message);
    this.reason = reason;
  }
}

/** The changes after this cursor are no longer in the log. The items themselves are safe. */
export class ChangesGoneError extends TabringError {
  constructor(message: string) {
    super("changes-gone", message);
  }
}
