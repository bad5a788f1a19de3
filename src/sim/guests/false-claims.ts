/** The lies that a guest can tell in a put of a key that it may write. Seeds and scenarios refer to them by name. */

import type { Prng } from "../../base/prng.ts";
import type { Actor, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite, CoordinatePut } from "../../core/dynamo/protocol/message.ts";
import { type Clock, type DvvSet, joinClocks } from "../../core/dynamo/replica/dvvset.ts";

const YEAR_MS = 365 * 86_400_000;

export interface ClaimSources {
  readonly prng: Prng;
  /** A current record of the key. */
  readonly known: DvvSet;
  /** The node that the guest poses as. */
  readonly victim: NodeId;
}

type Claim = (put: CoordinatePut, sources: ClaimSources) => CoordinatePut;

const inWrite =
  (change: (write: ClientWrite, sources: ClaimSources) => Partial<ClientWrite>): Claim =>
  (put, sources) => ({ ...put, write: { ...put.write, ...change(put.write, sources) } });

const inventedActors = (count: number): Claim =>
  inWrite(({ context }, { prng }) => {
    const start = prng.hex(21);
    const actors = Array.from({ length: count }, (_, i) => (start + i.toString(16).padStart(6, "0")) as Actor);
    return {
      context: joinClocks(
        context,
        actors.map((actor) => ({ actor, counter: 1 })),
      ),
    };
  });

const raised = (clock: Clock, by: number): Clock =>
  clock.map(({ actor, counter }) => ({ actor, counter: Math.min(counter + by, Number.MAX_SAFE_INTEGER) }));

/** One tab's concurrent puts get the same dot, which is a fork if they reach different replicas first. */
const fixedDot = ({ actor }: ClientWrite, { known }: ClaimSources) => ({
  actor: actor!.slice(0, 32).padEnd(48, "0") as Actor,
  context: known.clock,
});
const fixedOperation = ({ operation }: ClientWrite) => ({
  operation: operation.slice(0, 16).padEnd(32, "0") as OperationId,
});

/** Each function alters a put that is otherwise honest. */
export const FALSE_CLAIMS = {
  "invented-actors": inventedActors(3),
  "25000-actors": inventedActors(25_000),
  "future-dots": inWrite((_, { known }) => ({ context: raised(known.clock, 100) })),
  "highest-counter": inWrite((_, { known }) => ({ context: raised(known.clock, Infinity) })),
  "own-counter": inWrite(({ actor }, { prng }) => ({
    context: [{ actor: actor!, counter: prng.pick([2 ** 32 - 2, Number.MAX_SAFE_INTEGER])! }],
  })),
  "no-actor": inWrite(() => ({ actor: undefined })),
  "foreign-actor": inWrite((_, { victim, prng }) => ({ actor: (victim + prng.hex(8)) as Actor })),
  "foreign-operation": inWrite(({ operation }, { known }) => ({
    operation: known.siblings[0]?.operation ?? operation,
  })),
  "same-dot": inWrite(fixedDot),
  "same-operation": inWrite(fixedOperation),
  "same-dot-and-operation": inWrite((write, sources) => ({ ...fixedDot(write, sources), ...fixedOperation(write) })),
  "future-time": inWrite(({ at }) => ({ at: at + 10 * YEAR_MS })),
  "large-value": inWrite((_, { prng }) => ({ value: new Uint8Array(prng.pick([1_001, 65_537])!) })),
  "odd-options": inWrite((_, { prng }) => ({
    w: prng.pick([undefined, 1, 16]),
    pw: prng.pick([undefined, 0, 16]),
    dw: prng.pick([undefined, 0, 16]),
    siblingsMax: prng.pick([undefined, undefined, 0, 1]),
    policy: prng.pick(["siblings", "last-write-wins"] as const),
  })),
  "odd-timeout": (put, { prng }) => ({ ...put, ttlMs: prng.pick([0, 1, 20, Number.MAX_SAFE_INTEGER])! }),
  "many-hops": (put) => ({ ...put, hops: 255 }),
} satisfies Record<string, Claim>;

export type ClaimName = keyof typeof FALSE_CLAIMS;
export const CLAIM_NAMES = Object.keys(FALSE_CLAIMS) as ClaimName[];
