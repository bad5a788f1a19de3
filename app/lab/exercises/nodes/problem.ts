/**
 * What an exercise supplies to the simulator of students' nodes: a workload, the faults to expect and a checker.
 *
 * A history has three phases. First, clients send the workload while faults happen. Then comes the calm: every link
 * works, every node runs, and each new message takes `DELAY_MS`. After `settleMs` of calm, the final requests are sent.
 */

import type { Prng } from "../../../../src/base/prng.ts";
import type { Expected } from "../sandbox/solution.ts";
import type { Figures } from "./history.ts";

/** How long a message takes unless a fault delays it. Requests and replies take no time. */
export const DELAY_MS = 10;

/** "crash" strikes between handlers, and "torn" between two effects (send, reply, disk write) of one handler. */
export type FaultKind = "loss" | "duplicate" | "delay" | "cut" | "crash" | "torn" | "lost reply";

/** A fault that lasts for a while. */
export type Outage =
  | {
      readonly kind: "cut";
      /** Each link is cut in both directions. Messages that are on their way still arrive. */
      readonly links: readonly (readonly [string, string])[];
      readonly atMs: number;
      readonly forMs: number;
    }
  /** A node that is down for `Infinity` never restarts, and the calm begins without it. */
  | { readonly kind: "crash"; readonly node: string; readonly atMs: number; readonly forMs: number };

/** Delays the messages that are sent on a link in one direction for a while. A delay of `Infinity` loses them. */
export interface Slowdown {
  readonly kind: "slow";
  readonly from: string;
  readonly to: string;
  readonly atMs: number;
  readonly forMs: number;
  readonly delayMs: number;
}

/** What `onRequest` receives, apart from the `id` that the simulator adds. */
export interface Body {
  readonly type: string;
}

export interface PlannedRequest<Request extends Body> {
  /** A client sends its requests in order: each at `atMs`, or 1 ms after the previous one ended if that is later. */
  readonly client: number;
  readonly node: string;
  readonly atMs: number;
  readonly body: Request;
}

export interface Workload<Request extends Body> {
  readonly requests: readonly PlannedRequest<Request>[];
  /** Outages that the workload is built around. The shrinker may remove or shorten them. */
  readonly outages?: readonly (Outage | Slowdown)[];
  /** Replaces the problem's kinds of random faults for this history. */
  readonly faults?: readonly FaultKind[];
  /** This node crashes once: in its first handler that does something before a disk write, just before that write. */
  readonly fragile?: string | undefined;
}

export interface FinalRequest<Request extends Body> {
  readonly node: string;
  readonly body: Request;
  /** Cuts the node off until it has replied, so that the reply shows what the node itself knows. */
  readonly isAlone?: boolean;
}

/** A request with all its retries. */
export interface Operation<Request extends Body> {
  readonly id: string;
  readonly client: number;
  /** The node of the latest attempt. A request for a crashed node is never sent, and is no operation. */
  readonly node: string;
  readonly body: Request;
  readonly isFinal: boolean;
  /** `order` increases with every request and reply, so it tells which came first within one millisecond. */
  readonly sent: { readonly atMs: number; readonly order: number };
  /** Absent if the client gave up or is still waiting. The request may take effect all the same, at any later time. */
  readonly reply?: { readonly atMs: number; readonly order: number; readonly result: unknown } | undefined;
  /** Why the client gave up: `timeoutMs` passed, or the node crashed. */
  readonly gaveUp?: "timeout" | "crash" | undefined;
}

/** A history so far. */
export interface Observed<Request extends Body> {
  readonly nodes: readonly string[];
  /** In the order in which they were first sent. */
  readonly operations: readonly Operation<Request>[];
  /** The operation that has just ended. */
  readonly ended: Operation<Request>;
  /** The cuts and crashes that have begun. */
  readonly outages: readonly Outage[];
  /** The times at which a message was lost or delayed by a fault other than an outage. */
  readonly disturbedAtMs: readonly number[];
  readonly nowMs: number;
  /** The node's disk, with values as JSON. */
  diskOf(node: string): ReadonlyMap<string, string>;
}

export interface Violation<Request extends Body> {
  /** Names the promise. The shrinker only moves between histories that violate the same one. */
  readonly promise: string;
  /** One sentence that says what was promised and what happened. */
  readonly says: string;
  readonly about: readonly Operation<Request>[];
}

export interface Problem<Request extends Body> {
  /** The sizes of cluster, smallest first. Nodes are named A, B, C and so on. The shrinker tries to drop the last. */
  readonly nodeCounts: readonly number[];
  /** Further globals for the student's code. Functions must be pure. */
  globals?(nodes: readonly string[]): Readonly<Record<string, (...args: unknown[]) => unknown>>;
  /** Each history enables a few of these. A kind that is listed twice is enabled more often. */
  readonly faults: readonly FaultKind[];
  /** How long a client waits. A request that is sent in the calm and not answered in this time is a failure. */
  readonly timeoutMs: number;
  readonly settleMs: number;
  /** Where a client repeats a request, with the same id, after a timeout or crash. By default it gives up. */
  readonly retries?: "same node" | "any node";
  /** `size` grows from 1 to about 8 during the search, and is roughly the number of requests wanted. */
  workload(random: Prng, nodes: readonly string[], size: number): Workload<Request>;
  /** Workloads that every search plays to their end, without random faults, because chance rarely finds them. */
  readonly classics?: readonly { readonly nodeCount: number; readonly workload: Workload<Request> }[];
  /** Completes a request just before it is sent, for example with the context of the client's latest read. */
  prepare?(planned: PlannedRequest<Request>, earlier: readonly Operation<Request>[]): Request;
  /**
   * Sent one after another. To save time they are also tried earlier in the calm: if `check` accepts them, the history
   * ends there, and otherwise they are forgotten. They should therefore be reads.
   */
  finalRequests(
    nodes: readonly string[],
    sent: readonly { readonly body: Request }[],
  ): readonly FinalRequest<Request>[];
  /** What the reply to a request must be. */
  expected(request: Request): Expected<unknown>;
  /** A few words, such as "write 2". */
  label(request: Request): string;
  /** Called whenever an operation has ended. The history stops at the first violation. */
  check(observed: Observed<Request>): Violation<Request> | undefined;
  /** The workload without faults on which `reference` was measured. Messages count until its last request ends. */
  readonly benchmark: {
    readonly nodeCount: number;
    readonly requests: readonly PlannedRequest<Request>[];
    /** Names the latency and returns one for each request that counts. By default, all count until their reply. */
    readonly latency?: { readonly of: string; measure(operations: readonly Operation<Request>[]): number[] };
  };
  /** The most messages for each request of the benchmark, and on one link in a second after the final requests. */
  readonly budget?: { readonly perRequest: number; readonly perSecondAtRest: number };
  readonly reference: Figures;
}
