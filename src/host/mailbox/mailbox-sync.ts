/**
 * Decides when a member exchanges records with its server's mailbox (`box-exchange.ts`), and tells its store the
 * result. It lives as long as one connection to the signaling server. Its states:
 *
 *   reading      it has yet to get what other devices have deposited
 *   connected    it has done so once, and now follows the changes of both sides
 *   full         the same, but the server refuses to store more, so a deposit is tried only now and then
 *   unreachable  the last attempt has failed, and the next one waits twice as long
 *   deleted      a member has deleted the cluster, so nothing is exchanged
 */

import { TabringError } from "../../base/errors.ts";
import type { Heard } from "../../core/dynamo/membership/cluster-state.ts";
import { type ClusterParameters, parametersDifference } from "../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, DialMailbox } from "../driver/ports.ts";
import type { Visits } from "../wire/known-visits.ts";
import { BoxConnection } from "./box-connection.ts";
import { BoxExchange, type ExchangeHost } from "./box-exchange.ts";
import type { Limit, Mark } from "./mailbox-messages.ts";
import { SealedBox } from "./sealed-box.ts";

/** A user may close the page right after an edit, so its deposit waits only for the rest of the same action. */
const SOON_MS: Millis = 40;
/** The pause after a pass is twice its duration, within these bounds, so that a drag or an import is not slowed. */
const PAUSE_MS = { min: 300, max: 5_000 };
/** A member that has only received a write leaves its deposit to the writer for this long. */
const OTHERS_FIRST_MS: Millis = 3_000;
/** Both double with each failure in a row. The reply's time does so because the line may only be slow. */
const REPLY_MS: Millis = 15_000;
const AGAIN_MS: Millis = 500;
const DOUBLINGS_MAX = 6;
const RACES_MAX = 8;
const FULL_MS: Millis = 60_000;
/** The two sockets of a tab that closes end within this time of each other. */
const CLOSING_MS: Millis = 2_000;

export type MailboxState = "reading" | "connected" | "full" | "unreachable" | "deleted";

export interface SyncHost extends ExchangeHost {
  readonly cluster: string;
  readonly secret: Uint8Array;
  readonly clock: Clock;
  readonly random: (count: number) => Uint8Array;
  readonly expects: Partial<ClusterParameters> | undefined;
  /** Whether the outbox has writes that have not left the device. */
  hasUnspread(): boolean;
  /** Whether another member is reachable, which may be depositing the same records. */
  isLinked(): boolean;
  /** `state`, `isDeposited` or `heard` may have changed. */
  onChange(): void;
}

export class MailboxSync {
  state: MailboxState = "reading";
  /** Why the state is "full". */
  limit: Limit | undefined;
  /** Whether the box has all that this member's replica has. */
  isDeposited = false;
  /** Whether the server has a box for this cluster. Undefined until it has said. */
  exists: boolean | undefined;
  /** The latest version of the box. */
  version = 0;
  readonly #host: SyncHost;
  readonly #dial: DialMailbox;
  readonly #sealed: SealedBox;
  #exchange: BoxExchange | undefined;
  /** Whether the replica has all that the box has. */
  #hasAll = false;
  #running: Promise<void> | undefined;
  #isClosed = false;
  #timer: { readonly at: Millis; readonly cancel: () => void } | undefined;
  #isReviewDue = false;
  /** Whether this device has written since the box last had everything. Its quorum may be faster than its deposit. */
  #hasOwnWrite = false;
  #failures = 0;
  /** The passes in a row that have left a difference although nothing has changed. */
  #vainPasses = 0;
  /** When the last pass has ended, and how long the next has to wait after that. */
  #endedAt: Millis = 0;
  #pauseMs: Millis = 0;

  constructor(host: SyncHost, dial: DialMailbox) {
    this.#host = host;
    this.#dial = dial;
    this.#sealed = new SealedBox(host.cluster, host.secret, host.random);
    void this.#run();
  }

  /**
   * The replica, the outbox or the view has changed. The server hears of a write at once, because a page that closes
   * before its deposit must be awaited.
   */
  onChange(isWrite: boolean): void {
    if (isWrite) {
      this.#exchange?.connection.setDeposited(false);
      this.#hasOwnWrite ||= this.#host.hasUnspread();
      this.isDeposited = false;
      this.#vainPasses = 0;
    }
    if (this.#isReviewDue) return;
    this.#isReviewDue = true;
    this.#host.clock.after(0, () => this.#review());
  }

  /** Up to when the box, and so this member, has had the writes of absent members. */
  heard(visits: Visits): Heard[] {
    const box = this.#hasAll ? this.#exchange?.connection.box : undefined;
    const marks = box?.marks.filter(({ isDeposited }) => isDeposited) ?? [];
    return [...(box?.view?.state?.heard ?? []), ...marks.map((mark) => heardBy(mark, visits))];
  }

  /** The members that have opened the box, and may have writes that it lacks. */
  get unsettled(): readonly Mark[] {
    return this.#exchange?.connection.box?.marks.filter(({ isDeposited }) => !isDeposited) ?? [];
  }

  /**
   * Deletes the cluster's hints, or says that this member has left, and then exchanges nothing more. Resolves with
   * whether the server has done so.
   */
  async end(how: "delete" | "leave"): Promise<boolean> {
    while (this.#running !== undefined) await this.#running;
    let isDone = false;
    await this.#run(async (exchange) => {
      // A member that leaves must not declare its data safe unless it is.
      for (let left = RACES_MAX; left > 0 && !isDone && (how === "delete" || exchange.compare().isDeposited); left--)
        isDone =
          (await (how === "delete" ? exchange.delete() : exchange.leave(this.#host.clock.wall()))).outcome === "ok";
      if (isDone && how === "leave") this.close(true);
    });
    return isDone;
  }

  /** Unless the store is closing, the member may go on writing, so its mark must not vouch for it. */
  close(isLeaving: boolean): void {
    if (!isLeaving) this.#exchange?.connection.setDeposited(false);
    this.#exchange?.connection.close();
    this.#timer?.cancel();
    this.#isClosed = true;
  }

  #review(): void {
    this.#isReviewDue = false;
    if (this.#isClosed) return;
    const host = this.#host;
    const exchange = this.#exchange;
    const box = exchange?.connection.box;
    if (exchange?.connection.isClosed === true && this.#running === undefined) this.#onFailure();
    if (box?.isDeleted === true) this.state = "deleted";
    if (box !== undefined && this.#exchange !== undefined) [this.exists, this.version] = [box.version > 0, box.version];
    const isOpen = box !== undefined && !box.isDeleted && !exchange!.connection.isClosed;
    const { hasAll = false, isDeposited = false, isDue = false } = isOpen ? exchange!.compare() : {};
    [this.#hasAll, this.isDeposited] = [hasAll, isDeposited];
    if (isOpen) exchange!.connection.setDeposited(isDeposited && !host.hasUnspread());
    if (isDeposited && this.state === "full") this.state = "connected";
    if (this.#exchange === undefined) this.#runIn(0);
    else if (isDue || (isOpen && host.unspread().length > 0))
      this.#runIn(host.hasUnspread() || !host.isLinked() || this.#hasOwnWrite ? SOON_MS : OTHERS_FIRST_MS);
    else if (this.#running === undefined) {
      this.#stopTimer();
      [this.#vainPasses, this.#hasOwnWrite] = [0, false];
    }
    host.onChange();
  }

  #runIn(delayMs: Millis): void {
    const { clock } = this.#host;
    // A full mailbox still has the news of others.
    const roomMs = this.state === "full" && this.#hasAll ? FULL_MS : 0;
    const vainMs = this.#vainPasses < 3 ? 0 : AGAIN_MS * 2 ** Math.min(this.#vainPasses - 3, DOUBLINGS_MAX);
    const at = Math.max(clock.now() + delayMs, this.#endedAt + Math.max(this.#pauseMs, roomMs, vainMs));
    if (this.#running !== undefined || at >= (this.#timer?.at ?? Infinity)) return;
    this.#stopTimer();
    this.#timer = { at, cancel: clock.after(at - clock.now(), () => void this.#run()) };
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #run(work = (exchange: BoxExchange) => this.#pass(exchange)): Promise<void> {
    this.#stopTimer();
    const { clock } = this.#host;
    const [startedAt, isFirst] = [clock.now(), this.state === "reading"];
    this.#vainPasses++;
    this.#running = this.#connected()
      .then((exchange) => exchange && work(exchange))
      .catch((error: unknown) => {
        if (!(error instanceof TabringError)) throw error;
        this.#onFailure();
      })
      .finally(() => {
        this.#running = undefined;
        this.#endedAt = clock.now();
        const pauseMs = Math.min(Math.max(PAUSE_MS.min, 2 * (this.#endedAt - startedAt)), PAUSE_MS.max);
        if (this.#exchange !== undefined) this.#pauseMs = isFirst ? 0 : pauseMs;
        this.#review();
      });
    return this.#running;
  }

  /** Resolves with undefined if the server refuses. */
  async #connected(): Promise<BoxExchange | undefined> {
    if (this.#exchange !== undefined) return this.#exchange;
    const { clock, node } = this.#host;
    const timeoutMs = REPLY_MS * 2 ** Math.min(this.#failures, DOUBLINGS_MAX);
    const connection = new BoxConnection(this.#dial, this.#sealed, clock, timeoutMs, () => {
      this.#hasAll = false;
      this.#vainPasses = 0;
      this.#review();
    });
    this.#exchange = new BoxExchange(this.#host, this.#sealed, connection);
    const { outcome } = await connection.ask({ kind: "open", token: this.#sealed.token, node });
    if (outcome !== "ok") return void this.#onFailure(outcome as Limit);
    return this.#exchange;
  }

  async #pass(exchange: BoxExchange): Promise<void> {
    const { driver, expects } = this.#host;
    const { view, isDeleted } = exchange.connection.box!;
    if (isDeleted) return;
    // A cluster that was founded again with other parameters cannot merge with the first.
    if (view && parametersDifference(driver.view?.parameters ?? expects ?? {}, view.parameters))
      return this.#onFailure();
    // The page waits for the first read, which must not queue behind its own deposits.
    const isFirst = this.state === "reading";
    const outcome = await exchange.pass(!isFirst);
    this.#failures = 0;
    if (outcome === "again" && this.state === "full") return;
    this.limit = outcome === "done" || outcome === "again" ? undefined : outcome;
    this.state = this.limit === undefined ? "connected" : "full";
  }

  #onFailure(limit?: Limit): void {
    this.#exchange?.connection.setDeposited(false);
    this.#exchange?.connection.close();
    this.#exchange = undefined;
    this.limit = limit;
    this.state = limit === undefined ? "unreachable" : "full";
    const waitMs = AGAIN_MS * 2 ** Math.min(this.#failures++, DOUBLINGS_MAX);
    [this.#endedAt, this.#pauseMs] = [this.#host.clock.now(), limit === undefined ? waitMs : FULL_MS];
  }
}

/**
 * A mark lasts until its member opens the box again, so it also speaks for the visits that a restarted server has
 * forgotten. A visit that went on after the mark is not covered.
 */
function heardBy({ node, at }: Mark, { visitors, since, serverSince = since }: Visits): Heard {
  const { cameAt = null, leftAt = null } = visitors.find((visitor) => visitor.node === node) ?? {};
  const isForgotten = leftAt === null || leftAt < serverSince;
  const isSameEnd = leftAt !== null && cameAt! <= at && leftAt <= at + CLOSING_MS;
  return { node, until: Math.max(at, isForgotten ? serverSince : isSameEnd ? leftAt : 0), isFinal: false };
}
