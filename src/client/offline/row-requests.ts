/**
 * Makes one request for a batch of outbox entries, and records its acknowledgement. It also keeps a cluster that
 * forgets from applying an old write twice: entries are stamped (`write-stamps.ts`) before they leave the device.
 *
 * A member with `reapAfterMs` does not resend a write that a node has stored, or that it first sent longer ago than
 * that time, because the value may have been deleted without a trace. The entry only awaits confirmation.
 */

import { crc32 } from "../../base/crc32.ts";
import type { WriteTooOldError } from "../../base/errors.ts";
import { personIn } from "../../core/dynamo/protocol/person.ts";
import { pruned, withoutMarkers } from "../../core/dynamo/horizon/markers.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { covers, descends, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import { withWitnesses } from "../../core/dynamo/replica/witnesses.ts";
import { within } from "../../host/driver/time-limit.ts";
import { type Kept, endOf, keptPut } from "./kept-requests.ts";
import type { Acknowledged, RequestHost, SendOptions } from "./request-host.ts";
import type { Batch } from "./batches.ts";
import { ContextChecks } from "./context-checks.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { sharesSteps, withCorrectedDeadline } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import {
  type Row,
  UNSENT,
  asStored,
  dotOf,
  isStored,
  recordOf,
  released,
  stampOf,
  withNewDot,
  withoutProvisional,
} from "./outbox-row.ts";
import type { Restamped } from "./write-stamps.ts";

/** Stop waiting for a stored write after a quorum has had no trace of it for this long: its node has not returned. */
const TRACELESS_MS: Millis = 7 * 86_400_000;
/** For this long after an entry's first stamp, an attempt counts as its first. Later, another tab may have made one. */
const NEW_MS: Millis = 60_000;
/** A stuck disk delays a request by no more than this. */
const DISK_MS: Millis = 1_000;

export interface Attempt extends Pick<SendOptions, "signal" | "retryMs"> {
  readonly isConditional: boolean;
  /** Whether to bear silence for the full time of a request, because no caller is waiting. */
  readonly isPatient: boolean;
  /** The races for the key that this page has lost in a row. */
  readonly losses?: number;
}

export class RowRequests {
  readonly #host: RequestHost;
  readonly #device: Device;
  readonly #contexts: ContextChecks;
  /** When this tab gave an entry its first stamp, by the wall clock, which also advances during sleep. */
  readonly #stampedAt = new WeakMap<Row, Millis>();

  constructor(host: RequestHost, device: Device) {
    this.#host = host;
    this.#device = device;
    this.#contexts = new ContextChecks(host, device);
  }

  /** Brings the batch's actors, context and stamps up to date. That may replace its entries. */
  async prepare({ rows, last }: Pick<Batch, "rows" | "last">): Promise<void> {
    const { outbox, stamps } = this.#device;
    const { key, reapAfterMs, sentAt } = last;
    const corrected = last.behindMs !== undefined && withCorrectedDeadline(last, this.#host.expiry.behindMs());
    if (corrected) return outbox.pages.isInCall(last) ? outbox.hold(corrected, last) : outbox.amend(last, corrected);
    if (reapAfterMs !== undefined) {
      if (sentAt === undefined) return outbox.amend(last, { ...last, sentAt: this.#host.wall() });
      if (this.#host.wall() - sentAt >= reapAfterMs) return outbox.track(asStored(last));
    }
    const isUnsent = (row: Row) => row.since === UNSENT || this.#isNew(row);
    const isPresent = () => outbox.find(key, last.operation) === last;
    if (!outbox.pages.isInCall(last)) {
      this.#device.redate(key, isUnsent);
      while (isPresent() && isUnsent(last) && this.#contexts.isDue(last))
        await this.#contexts.check(last, rows.slice(0, -1));
    }
    const heirs = last.steps === undefined ? [] : outbox.rowsOf(key).filter((row) => sharesSteps(last, row));
    const due = [...rows, ...heirs].filter((row) => row.since !== stamps.generation && isUnsent(row));
    if (isPresent() && due.length > 0) await this.stamp(due);
  }

  /** Stamps entries that are about to leave the device, unless they cannot leave now. */
  async stamp(rows: readonly Row[]): Promise<void> {
    const { outbox, contact, stamps } = this.#device;
    if (!contact.isLinked) return;
    for (const row of rows) if (row.since === UNSENT) this.#stampedAt.set(row, this.#host.wall());
    await this.briefly(Promise.all(rows.map((row) => outbox.stamp(row, stamps.generation))));
  }

  briefly(saving: Promise<unknown>): Promise<unknown> {
    return within(this.#host, this.#host.now() + DISK_MS, saving, "the device's disk").catch(() => undefined);
  }

  send({ rows, last, draft, departure }: Batch, attempt: Attempt): Promise<Acknowledged> {
    const host = this.#host;
    const { outbox, contact } = this.#device;
    const { key, operation, at, pw, dw, spared } = last;
    const { isConditional, isPatient, losses = 0, ...rest } = attempt;
    const plan = draft?.caller && draft.plan;
    const isCreation = draft?.terms.kind === "create";
    const mayStay = departure === "any-node" || departure === "own-device";
    const orderer = !mayStay
      ? contact.ordererElsewhere(key)
      : spared || isCreation
        ? contact.ordererOf(key)
        : undefined;
    const { node: prefer = plan?.prefer, ...route } = orderer ?? {};
    const w = isStored(last) ? contact.writersAsked(key, last.w) : contact.writersOf(key, last.w);
    const lost = rows.flatMap((row) => row.lost ?? []);
    const write: ClientWrite = {
      ...last.write!,
      context: withWitnesses(withoutProvisional(last.write!.context), lost, personIn(host.self())),
      ...{ operation, at, w, pw, dw, since: stampOf(last) },
      ...(contact.mayOutrunOthers(key, last.w) && { spansDevices: true }),
      // Under last-write-wins, a late write would replace newer ones. As a sibling, readers order it by its timestamp.
      policy: plan === undefined ? "siblings" : plan.policy,
      ...(isConditional && { siblingsMax: 1, spared, ...route }),
      ...(isConditional && spared && losses > 0 && { losses }),
    };
    const restamped: Restamped | undefined = rows.every((row) => this.#isNew(row))
      ? (since) => rows.map((row) => outbox.restamp(row, since)).every(Boolean)
      : undefined;
    // The stamps know only of the last entry's request, although it carries the changes of the others too.
    for (const row of rows) if (row !== last) this.#stampedAt.delete(row);
    const options = {
      ...rest,
      restamped,
      prefer,
      isCallersId: !!plan && !!draft.terms.isCallersId,
    };
    if (isStored(last)) return host.send(key, write, { ...options, endsAt: endOf(host, {}) });
    return keptPut(host, key, write, options, !isPatient);
  }

  /** Caches a write that a node has stored, and keeps an entry for it until it reaches its quorum. */
  acknowledged(
    sent: Row,
    write: Pick<ClientWrite, "value" | "context">,
    result: Acknowledged,
    isQuorum = true,
  ): Kept<Acknowledged> {
    const { contact, outbox } = this.#device;
    const { key, operation, at } = sent;
    const { value, context } = write;
    const { answered } = result.report;
    const guest = this.#host.guest()?.outbox;
    // Members drop from a guest's context the dots that never left this device, but the write still replaces them here.
    const clock = joinClocks(result.clock, context);
    const reached = isQuorum && contact.isReached(key, sent.w, answered);
    // The coordinator ignores the chosen dot if it already has the operation under a different dot.
    const isOwnDot = sent.write !== undefined && covers(clock, dotOf(sent));
    // If the dot is unknown, the cached version takes every dot that is new to the writer, which includes the real one.
    const dots = isOwnDot ? [dotOf(sent)] : clock.filter((dot) => !covers(context, dot));
    if (dots.length > 0 && this.#device.isUsable) {
      const siblings =
        isOwnDot && write === sent.write
          ? recordOf(sent).siblings
          : [{ dots, operation, at, value, checksum: value === null ? 0 : crc32(value) }];
      const isShownElsewhere = outbox.rowsOf(key).some((row) => outbox.isAnnounced(row));
      this.#device.wrote(key, { clock, siblings }, isShownElsewhere || !reached, result.siblings);
    }
    this.#stampedAt.delete(sent);
    if (reached && isOwnDot && outbox.has(sent) && contact.mayForgetWithout(answered))
      outbox.track({ ...asStored(sent), state: "kept", awaitsServer: true });
    else if (reached) outbox.settle({ ...sent, clock });
    else if (!isStored(sent) && (sent.write === undefined || outbox.has(sent))) {
      const stored = isOwnDot ? asStored(sent) : asStored({ ...sent, clock }, false);
      const state = contact.isOnServer(key, sent, answered) ? "kept" : "stored";
      outbox.track({ ...(guest && { origin: guest.origin }), ...stored, state });
    }
    return { ...result, reached };
  }

  /** Gets a quorum to acknowledge a stored write. Writing it as a new version could resurrect a replaced value. */
  async confirm(row: Row, signal: AbortSignal): Promise<void> {
    const { outbox, contact, stamps } = this.#device;
    const { key, operation, pw, dw } = row;
    const w = contact.writersAsked(key, row.w);
    const { set, report } = await this.#host.read(key, { r: w, signal });
    const own = set.siblings.find((sibling) => sibling.operation === operation);
    // The key may have forgotten some of the entries that the write had seen.
    const { clock } = pruned({ clock: row.clock, siblings: [] }, stamps.floor);
    if (own !== undefined) {
      const write = { value: own.value, context: [], operation, at: own.at, w, pw, dw, siblingsMax: 0 };
      const answer = await this.#host.send(key, { ...write, policy: "siblings" }, { signal });
      if (!contact.isReached(key, row.w, answer.report.answered)) return;
    } else if (!contact.countsNodes(key, row.w) && !contact.hasOtherDevice(report.answered)) return;
    else if (!descends(withoutMarkers(set.clock), withoutMarkers(clock))) {
      // No trace is left of a write that was replaced before the floor.
      if ((stampOf(row) ?? Infinity) < stamps.floor) return outbox.remove(row);
      if (this.#host.wall() - row.at < Math.min(contact.reapAfterMs, TRACELESS_MS)) return;
    }
    if (outbox.rowsOf(key).includes(row)) outbox.remove(row);
  }

  /** Returns whether the application has to decide about the write. */
  onTooOld(row: Row, error: WriteTooOldError): boolean {
    const { outbox } = this.#device;
    if (!outbox.rowsOf(row.key).includes(row)) return false;
    // A keeping server had the write, so it has been replaced or deleted.
    if (row.state === "kept" && !row.awaitsServer) outbox.remove(row);
    // The only attempt had actors that have become too old; see `Outbox.restamp`.
    else if (row.since === UNSENT && hasBirthBelow(row.write, Infinity)) outbox.amend(row, { ...row });
    // Later edits of a Yjs document depend on this piece. Applying it twice is harmless, and it cannot bring a deleted
    // document back, because the marker of the deletion is a value, which is never forgotten.
    else if (row.key.startsWith("$yjs/") && row.write !== undefined)
      outbox.amend(row, { ...released(withNewDot(row)), since: UNSENT });
    else {
      outbox.refuse(row, error);
      return true;
    }
    return false;
  }

  #isNew(row: Row): boolean {
    const { stamps, outbox } = this.#device;
    if (stamps.isInDoubt(row.key, row.operation)) return false;
    if (row.state === "draft" && outbox.pages.isOwn(row)) return true;
    return Math.abs(this.#host.wall() - (this.#stampedAt.get(row) ?? -Infinity)) < NEW_MS;
  }
}
