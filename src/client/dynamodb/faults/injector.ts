/**
 * Injects DynamoDB's faults into the requests on items, in front of a gateway. Only `tabring/testing` and a server in
 * development mode load this file. See `docs/dynamodb-faults.md`.
 *
 * Faults are chosen one request at a time, in the order of arrival, so they depend on the seeds and on that order but
 * on no clock. The requests then run concurrently as usual.
 *
 * Limit: FAULTS_MAX faults. Those that have ended are forgotten when their places are needed.
 */

import { toHex } from "../../../base/bytes.ts";
import { DynamoDbError } from "../../../core/dynamodb/errors.ts";
import type { DynamoDbReply } from "../../../core/tables/table-request.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { INTERNALS, type StoreInternals } from "../../store/internals.ts";
import type { StoreHost } from "../../store/parts.ts";
import { callOf } from "../calls.ts";
import type { DynamoDbRequest, Gateway } from "../gateway.ts";
import { type DynamoDbResponse, guestRefusal, responseOf } from "../responses.ts";
import { type Controlled, answerControl } from "./control-requests.ts";
import { type DynamoDbFault, type InjectedFault, NOT_ADDED } from "./fault-options.ts";
import { type Refusal, brokenConnection, conflict, errorFor, throttling } from "./refusals.ts";
import { type ItemRequest, itemRequestOf } from "./request-entries.ts";
import { RunningFault } from "./running-fault.ts";
import { type AnsweredPart, joined, partOf } from "./split-batches.ts";
import { EmptyTables, StaleCopy } from "./table-copies.ts";

const FAULTS_MAX = 256;
/** Only the entries that no fault has refused can be stale, or be applied and lose their reply. */
const ORDER: readonly DynamoDbFault["kind"][] = ["throttle", "conflict", "unprocessed", "lag", "lost-reply"];

/** What becomes of a request's entries, which are given by position. */
interface Plan {
  readonly refused: Map<number, Refusal>;
  readonly stale: { readonly positions: readonly number[]; readonly reply: DynamoDbReply }[];
  /** The entries that go to the gateway. */
  open: readonly number[];
  lostReply?: { readonly fault: RunningFault; readonly injection: InjectedFault };
}

export class Injector implements Controlled {
  readonly #host: StoreHost;
  /** By id, oldest first. */
  readonly #faults = new Map<string, RunningFault>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(store: object) {
    [this.#host] = (store as { readonly [INTERNALS]: StoreInternals })[INTERNALS];
  }

  /** Answers one of the requests in `control-requests.ts`. */
  async control(action: string, body: string | Uint8Array): Promise<DynamoDbResponse> {
    return this.#responseOf(await this.#inTurn(() => answerControl(this, action, body)));
  }

  async add(options: DynamoDbFault): Promise<string> {
    if (this.#host.guest() !== undefined) throw guestRefusal();
    const [ended] = [...this.#faults].find(([, { isActive }]) => !isActive) ?? [];
    if (this.#faults.size >= FAULTS_MAX && !this.#faults.delete(ended ?? ""))
      throw new InvalidArgumentError(
        `${FAULTS_MAX} faults are active. ${NOT_ADDED} Stop or clear them after each test.`,
      );
    const [id, fault] = [this.#newId(), new RunningFault(options)];
    if (options.kind === "lag") await this.catchUp(fault);
    this.#faults.set(id, fault);
    return id;
  }

  get faults(): ReadonlyMap<string, RunningFault> {
    return this.#faults;
  }

  async catchUp(fault: RunningFault): Promise<void> {
    fault.copy = fault.isActive ? await StaleCopy.read(this.#host, fault.options.table) : undefined;
    fault.staleReads = 0;
  }

  /** Like `Gateway.answer`, but also rejects if the reply is lost. The caller must then break its connection. */
  async answer(given: DynamoDbRequest, gateway: Pick<Gateway, "answer">): Promise<DynamoDbResponse> {
    const faults = [...this.#faults.values()].filter(({ isActive }) => isActive);
    if (faults.length === 0) return gateway.answer(given);
    const request = itemRequestOf(() => callOf(String(given.headers["x-amz-target"]), given.body));
    if (request?.entries.some((entry) => faults.some((fault) => fault.matches(request, entry))) !== true)
      return gateway.answer(given);
    let plan: Plan;
    try {
      plan = await this.#inTurn(() => this.#plan(request, faults, given.signal));
    } catch (error) {
      if (error instanceof DynamoDbError) return this.#responseOf(error.reply);
      // The store is closed or the request is aborted, which the gateway reports in its own way.
      if (given.signal?.aborted === true || !this.#isOpen()) return gateway.answer(given);
      throw error;
    }
    if (plan.lostReply === undefined) return this.#run(request, plan, given, gateway);
    const { fault, injection } = plan.lostReply;
    // The gateway would recognize the SDK's retry by its invocation id, and apply it once. DynamoDB applies it again.
    const headers = { ...given.headers, "amz-sdk-invocation-id": this.#newId() };
    let isApplied = false;
    try {
      const response = await this.#run(request, plan, { ...given, headers }, gateway);
      isApplied = response.statusCode === 200;
      if (!isApplied) return response;
    } finally {
      if (!isApplied) fault.giveBack();
    }
    fault.record(injection);
    throw brokenConnection();
  }

  async #plan(request: ItemRequest, faults: readonly RunningFault[], signal: AbortSignal | undefined): Promise<Plan> {
    const { entries } = request;
    const plan: Plan = { refused: new Map(), stale: [], open: [...entries.keys()] };
    const tables = await EmptyTables.readFor(request, this.#host, signal);
    const verdict = tables.judge(request);
    if (verdict === "invalid") return plan;
    const kinds = verdict === "repeated" ? ["lost-reply"] : ORDER;
    for (const fault of kinds.flatMap((kind) => faults.filter(({ options }) => options.kind === kind))) {
      if (errorFor(request, plan.refused) !== undefined) break;
      const { kind, catchUpAfter } = fault.options;
      const candidates = plan.open.filter((at) => tables.find(entries[at]!.table) !== undefined);
      const injection = fault.choose(request, candidates);
      if (injection === undefined) continue;
      if (kind === "lost-reply") return { ...plan, lostReply: { fault, injection } };
      const { positions } = injection;
      fault.record(injection);
      plan.open = plan.open.filter((at) => !positions.includes(at));
      if (kind === "lag") {
        plan.stale.push({ positions, reply: fault.copy!.answer(partOf(request, positions), injection.tables, tables) });
        fault.staleReads++;
        if (!fault.isActive || fault.staleReads >= (catchUpAfter ?? Infinity)) await this.catchUp(fault);
        continue;
      }
      // In DynamoDB, an entry that a batch leaves unprocessed is one that was throttled.
      for (const at of positions)
        plan.refused.set(
          at,
          kind === "conflict" ? conflict() : throttling(tables.find(entries[at]!.table)!, entries[at]!),
        );
    }
    return plan;
  }

  async #run(
    request: ItemRequest,
    { refused, stale, open }: Plan,
    given: DynamoDbRequest,
    gateway: Pick<Gateway, "answer">,
  ): Promise<DynamoDbResponse> {
    if (open.length === request.entries.length) return gateway.answer(given);
    const error = errorFor(request, refused);
    if (error !== undefined) return this.#responseOf(error.reply);
    const send = (positions: readonly number[]) => gateway.answer({ ...given, body: partOf(request, positions).body });
    const parts: AnsweredPart[] = [];
    for (const { positions, reply } of stale) {
      // A stale read uses the table's capacity like any other, which only the replicas can charge.
      const charged = given.enforceCapacity === true ? await send(positions) : undefined;
      if (charged !== undefined && charged.statusCode !== 200) return charged;
      if (reply.isError || request.form !== "batch") return this.#responseOf(reply);
      parts.push({ positions, response: JSON.parse(reply.body) as AnsweredPart["response"] });
    }
    if (open.length > 0) {
      const sent = await send(open);
      if (sent.statusCode !== 200) return sent;
      parts.push({
        positions: open,
        response: JSON.parse(new TextDecoder().decode(sent.body)) as AnsweredPart["response"],
      });
    }
    return this.#responseOf({ isError: false, body: JSON.stringify(joined(request, parts, refused)) });
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  #isOpen(): boolean {
    try {
      this.#host.assertOpen();
      return true;
    } catch {
      return false;
    }
  }

  #newId(): string {
    return toHex(this.#host.parts().random(16));
  }

  #responseOf(reply: DynamoDbReply): DynamoDbResponse {
    return responseOf(reply, this.#newId());
  }
}
