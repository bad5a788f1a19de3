/**
 * Checks every record that a node stores, sends or returns against the client history (`client-history.ts`): each value
 * was put by a client, a put disappears only when replaced by a put that had seen it, and no deleted value reappears.
 *
 * `durability-checker.ts` checks the number of copies, and `convergence-checker.ts` checks the settled cluster.
 */

import { bytesEqual } from "../../base/bytes.ts";
import { crc32 } from "../../base/crc32.ts";
import { operationPrefix, personIn } from "../../core/dynamo/protocol/person.ts";
import { COVERED_ADDRESS } from "../../core/dynamo/replica/history-ledger.ts";
import type { RecordStore, Write } from "../../core/dynamo/protocol/effect.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Dot, type DvvSet, covers, equal } from "../../core/dynamo/replica/dvvset.ts";
import { isWitness, withWitnesses } from "../../core/dynamo/replica/witnesses.ts";
import { keyOfRecord, parseHintAddress, parseHistoryAddress } from "../../core/dynamo/ring/address.ts";
import { type History, type KeyHistory, type OperationBits, describePut } from "../clients/client-history.ts";
import { ForkLedger } from "../guests/fork-ledger.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Watched } from "./watched.ts";

const SOUND_MAX = 8;

export class RecordChecker {
  readonly #world: Pick<Watched, "nameOf">;
  readonly #history: History;
  readonly #isContested: ((key: Key) => boolean) | undefined;
  readonly #checked = new WeakSet<DvvSet>();
  readonly #forks = new ForkLedger();
  /** The latest SOUND_MAX records of each key whose clocks and siblings passed the checks. */
  readonly #sound = new Map<Key, readonly DvvSet[]>();

  /** Keys for which `isContested` is true are skipped, because a rogue guest writes them outside the history. */
  constructor(world: Pick<Watched, "nameOf">, history: History, isContested?: (key: Key) => boolean) {
    this.#isContested = isContested;
    this.#world = world;
    this.#history = history;
  }

  /** Checks every record that this step stores or sends. */
  onStep(node: NodeId, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "store") this.#onStore(node, effect.writes);
      else if (effect.kind === "send") this.#onSend(node, effect);
      else if (effect.kind === "note") this.#onNote(effect.note);
    }
  }

  #onStore(node: NodeId, writes: readonly Write[]): void {
    for (const write of writes) {
      if (!("record" in write) || write.address === COVERED_ADDRESS) continue;
      if (write.record !== null) this.check(keyAt(write.store, write.address), write.record.set, node, "stores");
    }
  }

  #onSend(node: NodeId, { message }: Effect & { kind: "send" }): void {
    if (message.kind === "replica-put") this.check(message.key, message.set, node, "sends");
    // A record with an omitted value is checked once the follower has restored and returned it.
    else if (message.kind === "follow-news" && message.omitted === undefined)
      this.check(message.key, message.set, node, "sends a follower");
    else if (message.kind === "transfer-page" || message.kind === "fetch-reply" || message.kind === "follow-page")
      for (const record of message.records) this.check(record.key, record.set, node, "copies");
    else if (message.kind === "archive-page")
      for (const record of message.records) this.check(record.key, record.set, node, "copies", true);
  }

  #onNote(note: Note): void {
    if (note.what === "tombstone-reaped") this.#history.keys.get(note.key)?.onReaped(note.clock);
    else if (note.what === "clock-shortened") this.#history.keys.get(note.key)?.onShortened(note.spare);
  }

  /**
   * Checks a record that a node stores, sends or returns. Set `past` for a historical record, which may contain deleted
   * and reaped versions.
   */
  check(key: Key, set: DvvSet, node: NodeId, does: string, past = false): void {
    if (this.#isContested?.(key) === true) return;
    const history = this.#history.keys.get(key);
    const where = `${this.#world.nameOf(node)} ${does} a record of ${key}`;
    const back = past ? undefined : history?.backFromTheDead(set);
    if (back !== undefined)
      throw new InvariantViolation(
        "no-resurrection",
        `${where} with ${describePut(back)}, which was on no disk when its tombstone was reaped`,
      );
    if (this.#checked.has(set)) return;
    this.#checked.add(set);
    if (history === undefined) {
      if (set.siblings.length === 0) return;
      throw new InvariantViolation("no-fabrication", `${where}, which no client wrote`);
    }
    this.#checkSiblings(history, set, where);
    this.#forks.onRecord(key, set);
    if (history.lastWriteWins) return;
    // Each replica builds its own record object from the same versions, so an equal record has usually been checked
    // already.
    const known = this.#sound.get(key) ?? [];
    if (known.some((other) => equal(set, other))) return;
    this.#checkClock(history, set, where);
    this.#checkMaximality(history, set, where);
    this.#sound.set(key, [set, ...known.slice(0, SOUND_MAX - 1)]);
  }

  /** Each sibling must be a value that a client put, with dots of its own. */
  #checkSiblings(history: KeyHistory, set: DvvSet, where: string): void {
    const forged: (what: string) => never = (what) => {
      throw new InvariantViolation("no-fabrication", `${where} ${what}`);
    };
    let previous = "";
    for (const sibling of set.siblings) {
      const operation = history.byId.get(sibling.operation);
      if (operation === undefined) forged("with an operation that no client submitted");
      if (sibling.operation <= previous) forged(`in which ${describePut(operation)} appears twice or out of order`);
      previous = sibling.operation;
      const same =
        sibling.value === operation.value ||
        (sibling.value !== null && operation.value !== null && bytesEqual(sibling.value, operation.value));
      if (!same || sibling.checksum !== (sibling.value === null ? 0 : crc32(sibling.value)))
        forged(`in which ${describePut(operation)} has another value`);
      if (sibling.dots.length === 0) forged(`in which ${describePut(operation)} has no dot`);
      for (const dot of sibling.dots) {
        if (!covers(set.clock, dot)) forged(`whose clock does not cover ${describePut(operation)}`);
        let dots = history.dots.get(dot.actor);
        if (dots === undefined) history.dots.set(dot.actor, (dots = []));
        const known = dots[dot.counter - 1];
        if (known !== undefined && known !== operation)
          throw new InvariantViolation(
            "unique-dots",
            `${where} in which dot ${dot.actor.slice(0, 6)}…${dot.actor.slice(-4)}:${dot.counter} is ` +
              `${describePut(operation)}, but it was ${describePut(known)}`,
          );
        dots[dot.counter - 1] = operation;
      }
    }
  }

  /**
   * Each dot that the clock covers must have been minted, and its put must either be in the record or have been seen by
   * a put in the record. Markers of forks and witnesses cover no put, and must have a cause in the history instead.
   */
  #checkClock(history: KeyHistory, set: DvvSet, where: string): void {
    const seen = history.seenIn(set);
    for (const { actor, counter } of set.clock) {
      // Two members may date the attempts of an honest guest's put differently, which leaves a marker in the clock.
      if (counter === 1 && this.#forks.isDerived(history.key, actor)) continue;
      if (isWitnessOfDelete(history, seen, { actor, counter })) continue;
      const dots = history.dots.get(actor);
      for (let i = 0; i < counter; i++) {
        const operation = dots?.[i];
        if (operation === undefined)
          throw new InvariantViolation(
            "no-fabrication",
            `${where} whose clock covers dot ${actor.slice(0, 6)}…${actor.slice(-4)}:${i + 1}, which no node minted`,
          );
        if (!seen.has(operation.index))
          throw new InvariantViolation(
            "no-vanishing",
            `${where} in which ${describePut(operation)} is missing, although no sibling supersedes that put`,
          );
      }
    }
  }

  /** No sibling may be covered by the context of another one. */
  #checkMaximality(history: KeyHistory, set: DvvSet, where: string): void {
    if (set.siblings.length < 2) return;
    for (const sibling of set.siblings) {
      for (const other of set.siblings) {
        if (other === sibling) continue;
        const replacing = history.byId.get(other.operation)!;
        if (!sibling.dots.every((dot) => covers(replacing.context, dot))) continue;
        const replaced = history.byId.get(sibling.operation)!;
        throw new InvariantViolation(
          "no-fabrication",
          `${where} in which ${describePut(replaced)} coexists with ${describePut(replacing)}, which replaced it`,
        );
      }
    }
  }
}

/**
 * A guest's delete leaves a witness for each entry of its context that the gate cannot verify
 * (`extensions/access/claims.ts`). A witness is therefore accepted only if the record reflects a delete by its person
 * that claimed that very entry.
 */
function isWitnessOfDelete(history: KeyHistory, seen: OperationBits, entry: Dot): boolean {
  if (!isWitness(entry)) return false;
  const person = personIn(entry.actor)!;
  const isSource = (dot: Dot) => dot.counter === entry.counter && covers(withWitnesses([], [dot], person), entry);
  return history.operations.some(
    ({ index, operation, value, claimed }) =>
      value === null && seen.has(index) && operation.startsWith(operationPrefix(person)) && claimed.some(isSource),
  );
}

export function keyAt(store: RecordStore, address: string): Key {
  if (store === "records") return keyOfRecord(address);
  return store === "hints" ? parseHintAddress(address).key : parseHistoryAddress(address).key;
}
