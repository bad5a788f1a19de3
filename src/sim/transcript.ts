/**
 * Formats every event and effect as one line, the same everywhere: in scenario files, the timeline of a failed
 * seed and the lab. A `Transcript` keeps the last lines and a checksum over all of them, so that two runs of a
 * seed can be compared by one number.
 */

import { utf8Decode, utf8Encode } from "../base/bytes.ts";
import { crc32 } from "../base/crc32.ts";
import type { BucketProperties } from "../core/dynamo/membership/buckets.ts";
import type { Clock, DvvSet, Sibling } from "../core/dynamo/replica/dvvset.ts";
import { COVERED_ADDRESS } from "../core/dynamo/replica/history-ledger.ts";
import type { Answer } from "../core/protocol/answer.ts";
import type { RecordStore } from "../core/dynamo/protocol/effect.ts";
import type { Note } from "../core/dynamo/protocol/note.ts";
import type { Effect } from "../core/protocol/effect.ts";
import type { NodeEvent } from "../core/protocol/event.ts";
import { keyOfRecord, parseHintAddress, parseHistoryAddress } from "../core/dynamo/ring/address.ts";
import type { Actor, Millis, NodeId } from "../core/dynamo/protocol/identifiers.ts";
import type { ClientResult, ClientWrite, Message, RequestReport } from "../core/dynamo/protocol/message.ts";

export interface Names {
  node(node: NodeId): string;
  /** A short name of an actor that includes its node. */
  actor(actor: Actor): string;
}

/** A formatter for each member of a union. `Tag` is the union's discriminant field. */
export type Formats<Union, Tag extends keyof Union, Text = string> = {
  readonly [Kind in Union[Tag] & string]: (item: Union & { readonly [_ in Tag]: Kind }, names: Names) => Text;
};

const SIBLINGS_SHOWN = 12;
/** Routine trace events, which are omitted from the summary of a run. */
const ROUTINE: readonly Note["what"][] = ["merged", "view", "partition-held", "partition-dropped"];

/** Names nodes by `nodeName`, and numbers the actors of each node in order of appearance. */
export function namesOf(nodeName: (node: NodeId) => string): Names {
  const numbers = new Map<Actor, string>();
  const counts = new Map<string, number>();
  return {
    node: nodeName,
    actor: (actor) => {
      let name = numbers.get(actor);
      if (name === undefined) {
        const node = nodeName(actor.slice(0, 32) as NodeId);
        const count = (counts.get(node) ?? 0) + 1;
        counts.set(node, count);
        numbers.set(actor, (name = `${node}.${count}`));
      }
      return name;
    },
  };
}

export function formatValue(value: Uint8Array | null): string {
  if (value === null) return "deleted";
  const text = value.length <= 40 ? utf8Decode(value) : undefined;
  return text === undefined ? `${value.length} bytes` : `"${text}"`;
}

/** Like `formatValue`, but without quotation marks around strings. */
export function formatPlainValue(value: Uint8Array | null): string {
  return formatValue(value).replaceAll('"', "");
}

/** Formats a clock, for example `[a.1:2 b.1:1]`. */
export function formatClock(clock: Clock, names: Names): string {
  return `[${clock.map((dot) => `${names.actor(dot.actor)}:${dot.counter}`).join(" ")}]`;
}

function formatSibling(sibling: Sibling, names: Names): string {
  const dots = sibling.dots.map((dot) => `${names.actor(dot.actor)}:${dot.counter}`).join("+");
  return `${formatValue(sibling.value)}@${dots}`;
}

/** If there are more than SIBLINGS_SHOWN siblings, only the first ones are written out. */
export function formatSet(set: DvvSet, names: Names): string {
  const { siblings } = set;
  const shown = siblings.length > SIBLINGS_SHOWN ? siblings.slice(0, 3) : siblings;
  const parts = shown.map((sibling) => formatSibling(sibling, names));
  if (shown.length < siblings.length) parts.push(`${siblings.length - shown.length} more`);
  return `{${parts.join(", ")}} ${formatClock(set.clock, names)}`;
}

function formatWrite(write: ClientWrite, names: Names): string {
  const w = `${write.w === undefined ? "" : ` w=${write.w}`}${write.pw === undefined ? "" : ` pw=${write.pw}`}`;
  const policy = write.policy === "last-write-wins" ? ` ${write.policy}` : "";
  return (
    `${formatValue(write.value)} op=${write.operation.slice(0, 6)} ` +
    `context=${formatClock(write.context, names)}${w}${policy}`
  );
}

function formatReadQuorum({ r, pr }: { readonly r: number | undefined; readonly pr?: number | undefined }): string {
  return `${r === undefined ? "" : ` r=${r}`}${pr === undefined ? "" : ` pr=${pr}`}`;
}

/** Formats bucket properties, for example `last-write-wins r=1 w=3`. */
export function formatBucket({ r, w, pr, pw, dw, buffered, policy }: BucketProperties): string {
  const quorums = Object.entries({ r, w, pr, pw, dw }).map(([name, given]) =>
    given === undefined ? "" : ` ${name}=${given}`,
  );
  return `${policy}${quorums.join("")}${buffered === true ? " buffered" : ""}`;
}

function formatReport(report: RequestReport | undefined, names: Names): string {
  if (report === undefined) return "no report";
  const list = (nodes: readonly NodeId[]): string =>
    nodes.length === 0 ? "-" : nodes.map((node) => names.node(node)).join(",");
  const owners = report.ownersNeeded === 0 ? "" : ` owners=${report.ownersAnswered}/${report.ownersNeeded}`;
  const strict = report.strictNeeded === 0 ? "" : ` strict=${report.strictAnswered}/${report.strictNeeded}`;
  const kept = `${strict}${report.inMemory === 0 ? "" : ` memory=${report.inMemory}`}`;
  return (
    `by ${names.node(report.coordinator)} needed=${report.needed}/${report.counted}${owners}${kept} ` +
    `answered=${list(report.answered)}` +
    ` silent=${list(report.silent)} hinted=${list(report.hintedFor)} in ${report.elapsedMs} ms`
  );
}

export function formatResult(result: ClientResult, names: Names): string {
  const report = formatReport(result.report, names);
  if (result.outcome === "failed") return `failed ${result.failure.code} ${report}`;
  return result.outcome === "got"
    ? `got ${formatSet(result.set, names)} first=${names.node(result.first)} ${report}`
    : `put ok siblings=${result.siblings} ${formatClock(result.clock, names)} ${report}`;
}

/** Empty for the usual single hop, from the client's node to the coordinator. */
function formatHops(hops: number): string {
  return hops === 1 ? "" : ` hops=${hops}`;
}

const formatPing = (message: Message & { kind: "ping" | "pong" }) => `#${message.sequence} epoch=${message.epoch}`;
const formatQuiet = (message: Message & { kind: "reap-watch-reply" | "reap-proof-reply" }) =>
  `quiet=${message.quiet.length}`;
const nothing = () => undefined;
const formatRecords = ({ records }: Message & { kind: "fetch-reply" | "archive-page" | "follow-page" }, names: Names) =>
  records.map(({ key, set }) => `${key} ${formatSet(set, names)}`).join(", ");
const formatPage = (page: Message & { kind: "archive-page" | "follow-page" }, names: Names) =>
  `${page.outcome} ${formatRecords(page, names)}${page.next === undefined ? "" : " and more"}`;
const formatNews = ({ members, claims }: { readonly members: readonly unknown[]; readonly claims?: unknown }) =>
  `members=${members.length} claims=${claims === undefined ? "no" : "yes"}`;
/** Empty if the value is absent. */
const optional = (label: string, value: string | number | undefined) =>
  value === undefined ? "" : ` ${label}${value}`;

/** Formats the details that follow a message's kind and request id. */
const messages: Formats<Message, "kind", string | undefined> = {
  ping: formatPing,
  pong: formatPing,
  probe: ({ sequence, target }, names) => `#${sequence} ${names.node(target)}`,
  "probe-reply": ({ sequence, target, alive }, names) =>
    `#${sequence} ${names.node(target)} ${alive ? "alive" : "silent"}`,
  "gossip-digest": ({ ring }) => `${ring ?? "none"}`,
  "gossip-versions": ({ members }) => `members=${members.length}`,
  "gossip-entry": ({ known }) => `members=${known.members.length}`,
  "load-news": ({ entries }, names) => `${entries.map(({ node, level }) => `${names.node(node)}=${level}`).join(" ")}`,
  "gossip-news": (news) =>
    `${formatNews(news)}${optional("buckets=", news.buckets?.length)} wanted=${news.wanted.length}`,
  "light-hello": nothing,
  liveness: ({ entries }, names) =>
    entries.map(({ node, version, epoch }) => `${names.node(node)}${epoch > 0 ? "+" : "-"}${version}`).join(" "),
  routed: ({ sender, to, relays, message }, names) => {
    const path = [sender.node, ...relays].map((node) => names.node(node)).join(">");
    return `${path} for ${names.node(to)}: ${formatMessage(message, names)}`;
  },
  unlink: nothing,
  "still-working": nothing,
  purge: ({ since }) => `since=${since}`,
  "view-request": ({ digest, known }) => `${digest ?? "none"}${optional("members=", known?.members.length)}`,
  "view-reply": ({ outcome, news }) => outcome + optional("", news && formatNews(news)),
  "replica-put": (message, names) => {
    const hint = message.hintFor === undefined ? "" : ` hint for ${names.node(message.hintFor)}`;
    return `${message.purpose} ${message.key} ${formatSet(message.set, names)}${hint}`;
  },
  "sync-request": ({ keys }) => (keys.length === 0 ? "" : `${keys.length} keys`),
  "sync-reply": ({ sets }) => (sets.length === 0 ? "" : `${sets.length} clocks`),
  "hint-offer": ({ key }) => key,
  "replica-put-reply": ({ outcome }) => outcome,
  "replica-get": ({ key }) => key,
  "replica-get-reply": ({ outcome, set }, names) =>
    outcome === "same" ? "same as the coordinator's" : outcome + optional("", set && formatSet(set, names)),
  "coordinate-get": (message) => `${message.key}${formatHops(message.hops)}${formatReadQuorum(message)}`,
  "coordinate-put": ({ key, hops, write }, names) => `${key}${formatHops(hops)} ${formatWrite(write, names)}`,
  "coordinate-reply": ({ result }, names) => formatResult(result, names),
  "transfer-request": ({ partition, after }) => `partition=${partition} after=${after === "" ? "start" : after}`,
  "transfer-page": ({ partition, outcome, records, next }) =>
    `partition=${partition} ${outcome} records=${records.length}${next === undefined ? " last" : ""}`,
  "release-request": ({ partitions }) => `partitions=${partitions.length}`,
  "release-reply": ({ partitions }) => `partitions=${partitions.length}`,
  "known-request": ({ incarnation, version }) => `version=${incarnation}.${version}`,
  "known-reply": ({ known }) => (known ? "known" : "not known"),
  "tree-request": ({ level, nodes }) => `level=${level} nodes=${nodes.length}`,
  "tree-reply": ({ level, differing, refused }) =>
    `level=${level} differing=${differing.length}${refused.length === 0 ? "" : ` refused=${refused.length}`}`,
  "leaf-request": ({ leaf }) => `leaf=${leaf}`,
  "leaf-reply": ({ outcome, records }) =>
    `${outcome} ${records.map(({ key, digest }) => (digest === 0 ? `${key} damaged` : key)).join(", ")}`,
  "fetch-request": ({ keys }) => keys.join(", "),
  "fetch-reply": formatRecords,
  "archive-request": ({ partition, store, after, through, known }) =>
    `partition=${partition} ${store}${after && ` after ${after}`}${optional("through ", through)} ` +
    `known=${known.length}`,
  "archive-page": formatPage,
  "follow-request": ({ prefix, since, after }) =>
    prefix + (optional("since ", since?.position) || (after && ` after ${after}`)),
  "follow-page": formatPage,
  "follow-news": ({ key, set }, names) => `${key} ${formatSet(set, names)}`,
  "follow-renew": ({ leases }) => `leases=${leases.length}`,
  "follow-renewed": ({ changes, stale }) => `changes=${changes.length} stale=${stale.length}`,
  "follow-version": ({ key }) => key,
  "follow-end": ({ id }) => `window=${id}`,
  "access-message": ({ text }, names) => formatJson(text, names),
  "channel-message": ({ channel, author, sequence }, names) => `${channel} ${names.node(author)}:${sequence}`,
  "table-message": ({ text }, names) => formatJson(text, names),
  "recent-request": ({ log, since }) =>
    log === undefined ? "head" : `since ${since.map((at) => `${at.position} (${at.partitions.length})`).join(", ")}`,
  "recent-reply": ({ upTo, more, uncovered, changes }) =>
    `up to ${upTo}${more ? " and more" : ""} uncovered=${uncovered.length} ${changes.map(({ key }) => key).join(", ")}`,
  "reap-watch-request": ({ records }) => records.map(({ key }) => key).join(", "),
  "reap-watch-reply": formatQuiet,
  "reap-proof-reply": formatQuiet,
  "reap-drop": ({ records }) => records.map(({ key }) => key).join(", "),
  "copy-compare": nothing,
  "copy-roots": ({ roots }) => (roots === undefined ? "same" : "differs"),
  "copy-news": ({ key }) => key,
  farewell: nothing,
  "sizes-request": nothing,
  "sizes-reply": nothing,
  "reap-proof-request": nothing,
  "statistics-request": nothing,
  "statistics-reply": nothing,
};

export const messageKinds = Object.keys(messages) as readonly Message["kind"][];

export function formatMessage(message: Message, names: Names): string {
  const rest = (messages[message.kind] as (message: Message, names: Names) => string | undefined)(message, names);
  return message.kind + optional("#", "request" in message ? message.request : undefined) + optional("", rest);
}

const formatHint = (note: Note & { what: "hint-kept" | "hint-delivered" | "hint-refused" }, names: Names) =>
  `${note.what} ${note.key} for ${names.node(note.target)}`;
const formatPeer = (note: Note & { readonly peer: NodeId }, names: Names) => `${note.what} ${names.node(note.peer)}`;
const formatPartition = (note: Note & { readonly partition: number }) => `${note.what} ${note.partition}`;
const notes: Formats<Note, "what"> = {
  phase: (note) => `phase ${note.phase}`,
  table: (note) => `table ${note.change} term=${note.term}`,
  view: (note) => `view members=${note.members}`,
  minted: (note, names) => `minted ${note.key} ${names.actor(note.actor)}:${note.counter}${note.fresh ? " fresh" : ""}`,
  merged: (note) => `merged ${note.key} ${note.purpose} siblings=${note.siblings}${note.changed ? "" : " unchanged"}`,
  "read-repair": (note, names) => `read-repair ${note.key} to ${names.node(note.to)}`,
  "membership-changed": (note, names) => `${note.change} ${names.node(note.node)}`,
  load: (note, names) => `load ${note.level} slow=${note.slow.map((node) => names.node(node)).join(",")}`,
  "tokens-swapped": (note) => `tokens-swapped ${note.tokens}`,
  dormant: (note, names) => `dormant ${names.node(note.node)}`,
  returned: () => "returned",
  fenced: () => "is fenced, because the cluster has forgotten deletes that it may have missed",
  unfenced: ({ deleted, setAside }) => `has judged its versions: ${deleted} deleted, ${setAside} set aside`,
  "grace-over": (note, names) => `grace-over ${names.node(note.node)}`,
  "hint-entrusted": (note, names) =>
    `hint-entrusted ${note.key} for ${names.node(note.target)} to ${names.node(note.to)}`,
  "hint-kept": formatHint,
  "hint-delivered": formatHint,
  "hint-refused": formatHint,
  forwarded: (note, names) => `forwarded ${note.key} to ${names.node(note.to)}`,
  "coordinator-preferred": (note, names) => `coordinator-preferred ${note.key} ${names.node(note.node)}`,
  "handed-on": (note, names) => `handed-on ${note.key} from ${names.node(note.from)}`,
  hedged: (note, names) => `hedged ${note.key} to ${names.node(note.to)}`,
  "owners-unreachable": (note) => `owners-unreachable ${note.key}`,
  bucket: (note, names) => `bucket ${note.bucket} version ${note.version} by ${names.node(note.setBy)}`,
  "cluster-state": ({ part }) => `cluster-state ${part}`,
  "stand-in": (note) => `stand-in ${note.key}`,
  damaged: (note) => `damaged ${note.key}`,
  "gather-began": (note) => `gather-began partition=${note.partition} attempt=${note.attempt}`,
  exchanged: (note, names) => `exchanged ${note.records} records with ${names.node(note.peer)}`,
  "caught-up": (note, names) =>
    `caught-up from the log of ${names.node(note.peer)}: keys=${note.keys} records=${note.records}`,
  "log-gap": (note, names) => `log-gap at ${names.node(note.peer)}: partitions=${note.partitions}`,
  "tombstone-reaped": (note, names) => `tombstone-reaped ${note.key} ${formatClock(note.clock, names)}`,
  "epochs-renewed": () => "epochs-renewed",
  leftovers: ({ keys }) => `leftovers ${keys.join(", ")}`,
  "quota-reached": ({ person }) => `reviews the quota of ${person}`,
  horizon: ({ begun, generation, floor }) => `horizon begun=${begun} generation=${generation} floor=${floor}`,
  "clock-shortened": (note, names) => `clock-shortened ${note.key} by ${formatClock(note.spare, names)}`,
  "reap-blocked": (note, names) => `reap-blocked by ${names.node(note.by)}, ${note.why}`,
  "leaf-corrected": (note) => `leaf-corrected ${note.leaf}`,
  "many-siblings": (note) => `many-siblings ${note.key} ${note.siblings}`,
  "long-clock": (note) => `long-clock ${note.key} ${note.entries}`,
  "clocks-differ": (note) => `clocks-differ ${note.key} by ${Math.round(note.byMs / 1_000)} s`,
  admission: (note) => `admission ${Math.round(note.share * 1_000) / 10}% ${note.why}`,
  "peer-up": formatPeer,
  routing: ({ isOn }) => `routing ${isOn ? "on" : "off"}`,
  "member-live": formatPeer,
  "member-absent": formatPeer,
  "no-route": (note, names) => `no-route to ${names.node(note.to)} for a ${note.message}`,
  unlinked: (note, names) => `${formatPeer(note, names)} ${note.why}`,
  "too-many-neighbours": ({ count }) => `too-many-neighbours ${count}`,
  "peer-slow": formatPeer,
  "peer-prompt": formatPeer,
  "peer-suspect": formatPeer,
  "peer-gray": formatPeer,
  "peer-down": formatPeer,
  "rings-differ": formatPeer,
  "light-client": formatPeer,
  guest: (note, names) => `${formatPeer(note, names)} ${note.verdict}`,
  "guest-denied": (note, names) => `guest-denied ${note.message} of ${names.node(note.peer)}`,
  "view-stale": formatPeer,
  "view-refreshed": (note, names) => `view-refreshed by ${names.node(note.peer)}${note.news ? " with news" : ""}`,
  "parameters-differ": (note, names) => `parameters-differ ${names.node(note.peer)}: ${note.difference}`,
  "late-dropped": (note, names) => `late-dropped ${note.message} from ${names.node(note.from)}`,
  "peer-limited": (note, names) => `peer-limited ${note.message} of ${names.node(note.peer)}`,
  "clock-jump": (note) => `clock-jump ${note.gapMs} ms`,
  "partition-held": formatPartition,
  "partition-opened": formatPartition,
  "partition-dropped": formatPartition,
  copies: ({ isWhole }) => `copies ${isWhole ? "on" : "off"}`,
  heard: (note, names) => `has the writes of ${names.node(note.peer)}`,
  "in-step": (note, names) => `in-step with ${names.node(note.peer)}`,
  "buffer-full": (note) => `buffer-full ${note.key}`,
  "buffer-lost": (note) => `buffer-lost ${note.key ?? "by a crash"}`,
  "storage-failed": (note) => `storage-failed ${note.reason}`,
};

export function formatNote(note: Note, names: Names): string {
  return (notes[note.what] as (note: Note, names: Names) => string)(note, names);
}

const formatLink = (event: NodeEvent & { readonly peer: NodeId }, names: Names) =>
  `${event.kind} ${names.node(event.peer)}`;
const events: Formats<NodeEvent, "kind"> = {
  started: () => "started",
  wake: () => "wake",
  "client-purge": ({ since }) => `client-purge since=${since}`,
  "found-cluster": (event) => {
    const { n, r, w, partitions, placement, tokensPerNode } = event.parameters;
    const tokens = placement === 3 ? "" : ` placement=${placement} tokens=${tokensPerNode}`;
    return `found-cluster n=${n} r=${r} w=${w} partitions=${partitions}${tokens}`;
  },
  "client-get": (event) => `client-get #${event.request} ${event.key}${formatReadQuorum(event)}`,
  "client-put": (event, names) => `client-put #${event.request} ${event.key} ${formatWrite(event.write, names)}`,
  "client-gather": (event) =>
    `client-gather #${event.request} partition=${event.wanted.partition} ${event.wanted.stores.join(" ")}`,
  "client-gather-more": (event) => `client-gather-more #${event.request}`,
  "client-follow": (event) => `client-follow #${event.request} ${event.prefix}`,
  "client-follow-more": (event) => `client-follow-more #${event.request}`,
  "client-table": ({ request, ask }, names) => `client-table #${request} ${formatJson(JSON.stringify(ask), names)}`,
  "channel-post": ({ post }) => `channel-post ${post.channel}`,
  "set-bucket": (event) => `set-bucket #${event.request} ${event.name} ${formatBucket(event.properties)}`,
  "change-access": ({ request, change }, names) =>
    `change-access #${request} ${formatJson(JSON.stringify(change), names)}`,
  "client-statistics": (event) => `client-statistics #${event.request}`,
  "client-abandoned": (event) => `client-abandoned #${event.request}`,
  "message-received": (event, names) =>
    `from ${names.node(event.from)} (epoch ${event.epoch}): ${formatMessage(event.message, names)}`,
  "client-sizes": (event) => `client-sizes #${event.request} partitions=${event.partitions.length}`,
  "change-membership": (event, names) =>
    `change-membership #${event.request} ` +
    `${event.change.kind}${event.change.kind === "remove" ? ` ${names.node(event.change.node)}` : ""}`,
  "peer-connected": formatLink,
  "peer-lost": formatLink,
  "link-progress": ({ peer, progress }, names) =>
    `link-progress ${names.node(peer)} sending=${progress.sending.join()} receiving=${progress.receiving.join()}`,
  loaded: ({ ticket, records }, names) => {
    const texts = records.map((read) => (typeof read === "object" ? formatSet(read.set, names) : (read ?? "missing")));
    return `loaded #${ticket} ${texts.join(" ")}`;
  },
  stored: (event) => `stored #${event.ticket}`,
  "storage-failed": (event) => `storage-failed #${event.ticket} ${event.reason}`,
  scanned: (event) => `scanned #${event.ticket} entries=${event.entries.length}${event.done ? " done" : ""}`,
  "keys-listed": (event) => `keys-listed #${event.ticket} keys=${event.keys.length}`,
  "table-loaded": (event) => `table-loaded #${event.ticket}`,
  "leaves-loaded": (event) => `leaves-loaded #${event.ticket} leaves=${event.leaves.length}`,
  closing: () => "closing",
  "signaling-time": (event) => `signaling-time ${event.time}`,
  "client-copy": (event) => `client-copy #${event.request} records=${event.records.length}`,
  "peers-merged": (event) => `peers-merged ${event.peers.length}`,
  "peer-cut": (event) => `peer-cut ${event.isCut ? "on" : "off"}`,
  outdated: () => "outdated",
  "check-links": () => "check-links",
  visibility: (event) => `visibility ${event.hidden ? "hidden" : "shown"}`,
};

/** Shortens the JSON of a request, result or message, and replaces node ids with names. */
function formatJson(text: string, names: Names): string {
  return text
    .replace(/(\d{6})\.\d{14}\.([0-9a-f]{32})\.\d+\.\d+/g, (_, count: string, by: string) => `${Number(count)}.${by}`)
    .replace(/"operation":"[0-9a-f]{32}|[0-9a-f]{32}/g, (id) => (id.startsWith('"') ? id : names.node(id as NodeId)))
    .replace(/["\\]/g, "")
    .slice(0, 600);
}

export function formatEvent(event: NodeEvent, names: Names): string {
  return (events[event.kind] as (event: NodeEvent, names: Names) => string)(event, names);
}

/** The key of a storage address and, for a hint, its target. */
function formatAddress(store: RecordStore, address: string, names: Names): string {
  if (store === "records") return keyOfRecord(address);
  if (address === COVERED_ADDRESS) return "covered from";
  if (store === "history") return `${parseHistoryAddress(address).key} of the past`;
  const { key, target } = parseHintAddress(address);
  return `${key} hint for ${names.node(target)}`;
}

const answers: Formats<Answer, "kind"> = {
  "table-result": ({ result }, names) => ` ${formatJson(JSON.stringify(result), names)}`,
  "access-changed": ({ result }, names) => ` ${formatJson(JSON.stringify(result), names)}`,
  copied: (answer) => (answer.isStored ? "" : " refused"),
  "report-sizes": (answer) => ` partitions=${answer.sizes.length}`,
  "report-change": (answer) => (answer.refusal === undefined ? " made" : ` refused: ${answer.refusal.code}`),
  gathered: (answer) =>
    ` ${answer.what.outcome}${answer.what.outcome === "page" ? ` records=${answer.what.records.length}` : ""}`,
  followed: ({ what }) => ` records=${what.records.length}${what.complete ? " complete" : ""}`,
  "report-statistics": (answer) => ` members=${answer.members.length} silent=${answer.silent.length}`,
  reply: (answer, names) => ` ${formatResult(answer.result, names)}`,
  "bucket-set": (answer) => {
    if (answer.refusal === undefined) return "";
    return ` refused: ${"fault" in answer.refusal ? answer.refusal.fault : answer.refusal.code}`;
  },
};

function formatAnswer(answer: Answer, names: Names): string {
  return (answers[answer.kind] as (answer: Answer, names: Names) => string)(answer, names);
}

const formatDial = (effect: Effect & { readonly peer: NodeId }, names: Names) =>
  `${effect.kind} ${names.node(effect.peer)}`;
const effects: Formats<Effect, "kind"> = {
  send: (effect, names) =>
    `to ${names.node(effect.to)} (epoch ${effect.epoch}): ${formatMessage(effect.message, names)}`,
  connect: formatDial,
  disconnect: formatDial,
  load: (effect, names) =>
    `load #${effect.ticket} ${effect.reads.map((read) => formatAddress(read.store, read.address, names)).join(", ")}`,
  store: ({ ticket, writes, durability }, names) => {
    const texts = writes.map((write) => {
      if (write.store === "meta") return `meta incarnation=${write.meta.incarnation}`;
      if (write.store === "access") return "access list";
      if (write.store === "usage") return `usage of partition ${write.partition}`;
      if (write.store === "table") return `${write.key}${write.text === null ? " removed" : ""}`;
      if (write.store === "leaves") return `leaf ${write.leaf} ${write.change === "add" ? "changed" : "corrected"}`;
      const record = write.record === null ? "removed" : formatSet(write.record.set, names);
      return `${formatAddress(write.store, write.address, names)} ${record}`;
    });
    return `store #${ticket} ${texts.join(", ") || "nothing"}${durability === "strict" ? " strictly" : ""}`;
  },
  "list-keys": ({ ticket, range }) => `list-keys #${ticket} from ${range.from}`,
  "load-table": (effect) => `load-table #${effect.ticket} keys=${effect.keys.length}`,
  "load-leaves": (effect) => `load-leaves #${effect.ticket}`,
  scan: (effect) => `scan #${effect.ticket} ${effect.store} after ${effect.after === "" ? "start" : effect.after}`,
  answer: (effect, names) => `${effect.what.kind} #${effect.request}${formatAnswer(effect.what, names)}`,
  "channel-heard": ({ channel, author }, names) => `channel-heard ${channel} from ${names.node(author)}`,
  departed: (effect) => `departed ${effect.standing}`,
  note: (effect, names) => `* ${formatNote(effect.note, names)}`,
};

export function formatEffect(effect: Effect, names: Names): string {
  return (effects[effect.kind] as (effect: Effect, names: Names) => string)(effect, names);
}

/** Formats a time in seconds, for example `12.250`. */
export function formatTime(time: Millis): string {
  const millis = Math.floor(time);
  return `${Math.floor(millis / 1_000)}.${String(millis % 1_000).padStart(3, "0")}`;
}

/** Whether the message carries or requests the data of a key. */
export function isAboutKeys(message: Message): boolean {
  return message.kind.startsWith("replica-") || message.kind.startsWith("coordinate-");
}

/** Whether a trace event belongs in the summary of a run. Routine events about merges, views and partitions do not. */
export function isNotable(note: Note): boolean {
  return !ROUTINE.includes(note.what);
}

/** Keeps the last `linesMax` lines and a checksum over all lines. */
export class Transcript {
  readonly #linesMax: number;
  #lines: string[] = [];
  #hash = 0;
  #count = 0;

  constructor(linesMax: number) {
    this.#linesMax = linesMax;
  }

  add(line: string): void {
    this.#hash = crc32(utf8Encode(`${line}\n`), this.#hash);
    this.#count++;
    this.#lines.push(line);
    if (this.#lines.length >= 2 * this.#linesMax) this.#lines = this.#lines.slice(-this.#linesMax);
  }

  get count(): number {
    return this.#count;
  }

  /** Eight hexadecimal digits; equal transcripts have equal hashes. */
  get hash(): string {
    return this.#hash.toString(16).padStart(8, "0");
  }

  /** The last lines, oldest first. */
  get lines(): readonly string[] {
    return this.#lines.slice(-this.#linesMax);
  }
}
