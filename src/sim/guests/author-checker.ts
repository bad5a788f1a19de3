/**
 * Checks where data came from. Every stored version, table item and delivered channel message must have been submitted
 * by a member's client, or by a guest that had the right at the receiving member, and must name that author.
 *
 * Unlike `record-checker.ts`, this checker also covers the keys that a rogue may write. Their clocks must cover only
 * dots that were minted, because replicas would discard a later write whose dot is already covered.
 */

import { crc32 } from "../../base/crc32.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ChannelMessage, Message } from "../../core/dynamo/protocol/message.ts";
import type { DvvSet, Sibling } from "../../core/dynamo/replica/dvvset.ts";
import { isWitness } from "../../core/dynamo/replica/witnesses.ts";
import { parseMessage } from "../../core/tables/group-message.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { keyAt } from "../checkers/record-checker.ts";
import { isSessionKey } from "../clients/bucket-callers.ts";
import type { Simulator } from "../world/simulator.ts";
import { type GuestLink, allowsRequest } from "./delivery-checker.ts";
import { ForkLedger } from "./fork-ledger.ts";
import { type Terms, allows, authorOf } from "./rights-model.ts";
import { allowsAsk, labelsIn } from "./table-traffic.ts";

/** How far a guest's timestamp may be ahead of the fastest member's clock. */
const AHEAD_MS_MAX: Millis = 10_000;
/** The address and the text of a row, in JSON, that holds a value which a transaction has prepared. */
const PREPARED_VALUE = /\["!value\\u0000[^"]*","(?:[^"\\]|\\.)*"/g;
/** An item for `leftBehind()`, in JSON that may be quoted again. A recovery lists prepared values too. */
const LEFT_ITEM = /"version\\*":\d+,\\*"item\\*":\{[^{}]*\}/g;

export class AuthorChecker {
  readonly #world: Simulator;
  readonly #count: (what: string) => void;
  /** The versions, posts and table labels that were submitted legitimately. */
  readonly #submitted = new Set<string>();
  /**
   * The labels of permitted writes in denied transactions. Only a table's own group can check a guest's partition keys,
   * so one group may prepare such a write before another denies the transaction. The write must never become an item.
   */
  readonly #preparable = new Set<string>();
  /** The highest minted counter, by key and actor. */
  readonly #minted = new Map<string, number>();
  readonly #checked = new WeakSet<DvvSet>();
  readonly #forks = new ForkLedger((key, sibling) => {
    this.#submitted.add(versionName(sibling.dots[0]!.actor, key, sibling));
    this.#count("fork settled");
  });
  #wallMax: Millis = 0;

  constructor(world: Simulator, count: (what: string) => void) {
    this.#world = world;
    this.#count = count;
  }

  /** A member has received a message from a guest, with these effects. */
  onReceived(link: GuestLink, message: Message, effects: readonly Effect[]): void {
    const isAllowed = (test: (terms: Terms) => boolean): boolean => link.terms.some((terms) => terms && test(terms));
    if (message.kind === "coordinate-put") {
      if (isAllowed((terms) => allowsRequest(terms, message)))
        this.#submitted.add(versionName(link.guest, message.key, message.write));
    } else if (message.kind === "channel-message") {
      if (isAllowed((terms) => allows(terms, "send", message.channel, message.text.length)))
        this.#submitted.add(postName(link.guest, message));
      if (message.to === undefined) this.#checkBroadcast(link, effects);
    } else if (message.kind === "table-message") {
      const body = parseMessage(message.text);
      if (body?.type !== "request") return;
      const { ask } = body;
      if (isAllowed((terms) => allowsAsk(terms, ask))) this.#submitItems(message.text);
      else if (ask.kind === "write" || ask.kind === "batch")
        for (const write of ask.writes.filter((each) =>
          isAllowed((terms) => allowsAsk(terms, { ...ask, writes: [each] })),
        ))
          for (const { label } of labelsIn(JSON.stringify(write))) this.#preparable.add(label);
    }
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (!isGuestId(node)) {
      this.#wallMax = Math.max(this.#wallMax, this.#world.wallAt(node));
      if (event.kind === "client-put") this.#submitted.add(versionName(node, event.key, event.write));
      else if (event.kind === "channel-post") this.#submitted.add(postName(node, event.post));
      else if (event.kind === "client-table") this.#submitItems(JSON.stringify(event.ask));
    }
    for (const effect of effects) {
      if (effect.kind === "note" && effect.note.what === "minted") {
        const name = `${effect.note.key} ${effect.note.actor}`;
        this.#minted.set(name, Math.max(effect.note.counter, this.#minted.get(name) ?? 0));
      } else if (effect.kind === "store") for (const write of effect.writes) this.#checkWrite(node, write);
      else if (effect.kind === "channel-heard" && !this.#submitted.has(postName(effect.author, effect)))
        throw new InvariantViolation(
          "guest-rights",
          `${this.#world.nameOf(node)} heard a message on ${effect.channel} that ` +
            `${this.#world.nameOf(effect.author)} did not send, or had no right to send`,
        );
    }
  }

  #submitItems(text: string): void {
    for (const { label } of labelsIn(text)) this.#submitted.add(label);
  }

  #checkWrite(node: NodeId, write: Write): void {
    const stores = `${this.#world.nameOf(node)} stores`;
    if (write.store === "table") {
      const unlessPreparable = (row: string): string =>
        labelsIn(row).every(({ label }) => this.#preparable.has(label)) ? "" : row;
      const withoutPreparable = (write.text ?? "")
        .replace(PREPARED_VALUE, unlessPreparable)
        .replace(LEFT_ITEM, unlessPreparable);
      for (const { label, item } of labelsIn(withoutPreparable))
        if (!this.#submitted.has(label))
          throw new InvariantViolation("guest-rights", `${stores} a forbidden write of the table item ${item}`);
    } else if ((write.store === "records" || write.store === "hints") && write.record !== null)
      this.#checkRecord(keyAt(write.store, write.address), write.record.set, stores);
  }

  #checkRecord(key: Key, set: DvvSet, stores: string): void {
    if (this.#checked.has(set)) return;
    this.#checked.add(set);
    for (const sibling of set.siblings)
      for (const { actor } of sibling.dots) {
        const name = versionName(actor, key, sibling);
        if (!this.#submitted.has(name)) this.#forks.addMerges(key);
        if (!this.#submitted.has(name))
          throw new InvariantViolation(
            "guest-rights",
            `${stores} a version of ${key} that ${this.#world.nameOf(actor.slice(0, 32) as NodeId)}, ` +
              "whose dot it has, did not write, or had no right to write",
          );
        if (isGuestId(actor) && sibling.at > this.#wallMax + AHEAD_MS_MAX)
          throw new InvariantViolation("guest-claims", `${stores} a guest's version of ${key} with a future timestamp`);
      }
    this.#forks.onRecord(key, set);
    // No role may write these keys of the buckets' workload. A member's last-write-wins put covers the dots that the
    // member chose for its earlier puts, even if no coordinator has minted them (`operation-dots.ts`).
    if (isSessionKey(key)) return;
    const isKnown = (actor: string) => this.#minted.has(`${key} ${actor}`) || this.#forks.isDerived(key, actor);
    if (!set.clock.every(({ actor }) => isKnown(actor))) this.#forks.addMerges(key);
    // A witness claims no dot, because nothing is minted under its actor.
    for (const { actor, counter } of set.clock.filter((entry) => !isWitness(entry) || isKnown(entry.actor)))
      if (
        !Number.isSafeInteger(counter) ||
        counter > (this.#minted.get(`${key} ${actor}`) ?? Number(this.#forks.isDerived(key, actor)))
      )
        throw new InvariantViolation("guest-claims", `${stores} a clock of ${key} with an invalid or unminted dot`);
  }

  /** A guest must not hide a broadcast from some members, so its member may mark only real recipients as covered. */
  #checkBroadcast({ member, guest }: GuestLink, effects: readonly Effect[]): void {
    const copies = effects.flatMap((effect) =>
      effect.kind === "send" && effect.message.kind === "channel-message" ? [{ ...effect.message, to: effect.to }] : [],
    );
    for (const node of copies.flatMap(({ covered }) => covered))
      if (node !== member && !isGuestId(node) && !copies.some(({ to }) => to === node))
        throw new InvariantViolation(
          "guest-claims",
          `${this.#world.nameOf(member)} withheld a broadcast of ${this.#world.nameOf(guest)} ` +
            `from ${this.#world.nameOf(node)}`,
        );
  }
}

/** `writer` is a node id or an actor. */
function versionName(writer: string, key: Key, { operation, value }: Pick<Sibling, "operation" | "value">): string {
  return `${authorOf(writer)} ${key} ${operation} ${value === null ? "deleted" : crc32(value)}`;
}

function postName(author: NodeId, { channel, text }: Pick<ChannelMessage, "channel" | "text">): string {
  return `${author} ${channel} ${text}`;
}
