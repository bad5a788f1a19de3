/**
 * Admission control at the replica that serves a request, which alone knows the sizes of the items.
 *
 * Limit: one set of local tokens for each budget that has a limit.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { votersOf } from "../raft/quorum.ts";
import type { Replica } from "../raft/replica.ts";
import { isDynamoDbCall } from "../request-kinds.ts";
import type { Budget, TableRequest, TableResult } from "../table-request.ts";
import { type Limit, hasPlainLimits, limitOf, nameOf, partitionCount, rateOf } from "./limits.ts";
import { LocalTokens, type TokenSource } from "./local-tokens.ts";
import { Meter } from "./meter.ts";
import { budgetsOf, chargeRead } from "./plain-units.ts";

/** After this long without a reply, the bucket's leader counts as away. */
const DRAW_TIMEOUT_MS = 1_000;
/** How often a request checks whether the draw that it waits for has ended. */
export const DRAW_POLL_MS = 4;

/** Sends a request to the leader of this replica's group. */
type Call = (request: TableRequest, timeoutMs: Millis, reply: (result: TableResult) => void) => void;

export class Admission {
  readonly #replica: Replica;
  readonly #call: Call;
  readonly #held = new Map<string, { readonly budget: Budget; readonly id: string; readonly tokens: LocalTokens }>();

  constructor(replica: Replica, call: Call) {
    this.#replica = replica;
    this.#call = call;
  }

  get memory(): unknown {
    return [...this.#held].map(([name, { id, tokens }]) => [name, id, tokens.memory]);
  }

  /** A meter for one evaluation of the request. Undefined if no limit applies to it. */
  meterFor(request: TableRequest): Meter | undefined {
    const { rows } = this.#replica.log;
    if (isDynamoDbCall(request) ? request.isMetered !== true : !hasPlainLimits(rows)) return undefined;
    const isAdmitted = (budget: Budget): boolean =>
      request.route?.admitted?.includes(budget.table) === true && limitOf(budget, rows)?.isPerPartition === false;
    const meter = new Meter((budget) => this.#tokensOf(budget), isAdmitted);
    if (isDynamoDbCall(request)) return meter;
    // A plain request names its tables, so it can be throttled without being evaluated.
    for (const budget of budgetsOf(request)) meter.add(budget, 0);
    return meter.isEmpty ? undefined : meter;
  }

  /** Evaluates a read if it is admitted, and charges for it. Repeat a read that is "waiting" or "building". */
  read<Result extends TableResult | undefined>(request: TableRequest, evaluate: (meter?: Meter) => Result) {
    const meter = this.meterFor(request);
    const result = meter?.refusal() ?? this.#replica.unlessBuilding(() => evaluate(meter));
    return meter !== undefined && typeof result === "object" ? settleRead(meter, request, result) : result;
  }

  #tokensOf(budget: Budget): LocalTokens | undefined {
    const { host, log } = this.#replica;
    const limit = limitOf(budget, log.rows);
    const known = this.#held.get(nameOf(budget));
    if (limit === undefined) return undefined;
    if (known?.id === limit.id) return known.tokens;
    for (const [name, other] of this.#held) if (limitOf(other.budget, log.rows) === undefined) this.#held.delete(name);
    const tokens = new LocalTokens(host, this.#sourceOf(budget, limit), rateOf(limit, log.rows));
    this.#held.set(nameOf(budget), { budget, id: limit.id, tokens });
    return tokens;
  }

  /** The bucket of a whole table is at the leader of group 0, and that of a partition at the partition's leader. */
  #sourceOf(budget: Budget, { isPerPartition }: Limit): TokenSource {
    const replica = this.#replica;
    const isOwn = isPerPartition || replica.group === 0;
    const call: Call = isOwn ? this.#call : (...request) => replica.host.call!(0, ...request);
    const perGroup = (): number => (budget.kind === "reads" ? Math.max(1, votersOf(replica.knownSeats).length) : 1);
    return {
      draw: (draw, reply) =>
        call({ kind: "draw", budget, ...draw }, DRAW_TIMEOUT_MS, (result) =>
          reply(result.outcome === "granted" ? result : undefined),
        ),
      sharers: () => perGroup() * (isOwn ? 1 : partitionCount(replica.log.rows)),
    };
  }
}

/** Charges for a read that has been evaluated. Returns what to reply, unless the read has to wait. */
function settleRead(meter: Meter, request: TableRequest, result: TableResult): TableResult | "waiting" {
  if (!("report" in result)) return result;
  if (result.outcome === "read") chargeRead(request, result.items, (budget, units) => meter.add(budget, units));
  return meter.refusal() ?? { ...result, report: { ...result.report, units: meter.spend() } };
}
