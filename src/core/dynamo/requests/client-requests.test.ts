/** Tests requests from clients and peers at node 1 of three. The test decides whether the node may coordinate. */

import { describe, expect, test } from "vitest";
import { ClientRequests } from "./client-requests.ts";
import { type ForwardedRequest, HOPS_MAX, type ForwardingPlan } from "./forwarded-request.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import type { ClientResult, CoordinateGet, CoordinateReply } from "../protocol/message.ts";
import type { EndedRequest } from "../statistics/statistics-recorder.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const KEY = "carts/ada" as Key;
const [self, other, third] = [1, 2, 3].map(nodeNamed) as [NodeId, NodeId, NodeId];
const what: ForwardedRequest = { kind: "get", key: KEY, r: undefined, pr: undefined };
const failed = (code: "storage" | "not-ready" | "quorum"): ClientResult => ({
  outcome: "failed",
  failure: { code },
  report: undefined,
});

/** The node's stubbed state, and the calls that `ClientRequests` has made to it. */
interface Told {
  ready: boolean;
  counts: boolean;
  readonly coordinated: number[];
  readonly forwarded: { readonly request: number; readonly plan: ForwardingPlan; readonly timeoutMs: number }[];
  readonly dropped: number[];
  readonly answers: { readonly to: NodeId; readonly message: CoordinateReply; readonly asked: number }[];
  readonly served: number[];
}

function setUp({ isLight = false, requestsMax = 10 } = {}) {
  const env = new StubEnvironment(self, viewOf({ nodes: 3, n: 3, r: 2, w: 2 }), { requestsMax });
  const told: Told = {
    ready: true,
    counts: true,
    coordinated: [],
    forwarded: [],
    dropped: [],
    answers: [],
    served: [],
  };
  const counted: string[] = [];
  const ended: EndedRequest[] = [];
  const requests = new ClientRequests(
    env,
    {
      count: (what) => counted.push(what),
      onTurnedAway: () => counted.push("turned-away"),
      onEnded: (request) => ended.push(request),
    },
    {
      isReady: () => told.ready,
      mayCoordinate: () => told.counts,
      coordinate: (request) => told.coordinated.push(request),
      forward: (request, _, plan, timeoutMs) => told.forwarded.push({ request, plan, timeoutMs }),
      drop: (request) => told.dropped.push(request),
      answerPeer: (to, message, asked) => told.answers.push({ to, message, asked }),
      keepWaiting: () => undefined,
      taken: () => undefined,
      served: (tookMs) => told.served.push(tookMs),
    },
    isLight,
  );
  /** The replies that clients have received. */
  const replies = () => env.answered.filter((answer) => answer.kind === "reply");
  const codes = () => replies().map(({ result }) => codeOf(result));
  return { env, requests, told, counted, ended, replies, codes };
}

const codeOf = (result: ClientResult | undefined) => (result?.outcome === "failed" ? result.failure.code : undefined);

describe("a client's request", () => {
  test("is refused while the node is not ready, and when too many are in flight", () => {
    const { requests, told, counted, replies } = setUp({ requestsMax: 1 });
    told.ready = false;
    requests.onClient(70, what, undefined);
    told.ready = true;
    requests.onClient(71, what, undefined);
    requests.onClient(72, what, undefined);
    expect(replies().map(({ request, result }) => [request, codeOf(result)])).toEqual([
      [70, "not-ready"],
      [72, "overloaded"],
    ]);
    expect(counted).toEqual(["turned-away", "turned-away"]);
    expect(requests.size).toBe(1);
  });

  test("is coordinated here by a quorum member, unless its context names another one that can be reached", () => {
    const { env, requests, told } = setUp();
    requests.onClient(1, what, undefined);
    requests.onClient(2, what, self);
    expect(told.coordinated).toHaveLength(2);
    requests.onClient(3, what, other);
    expect(told.forwarded[0]).toMatchObject({ plan: { prefer: other, countsHere: true, hops: 1 } });
    env.down.add(other);
    requests.onClient(4, what, other);
    expect(told.coordinated).toHaveLength(3);
  });

  test("is forwarded by a node that is not a quorum member", () => {
    const { requests, told, counted } = setUp();
    told.counts = false;
    requests.onClient(5, what, undefined, 700);
    expect(told.forwarded).toMatchObject([{ plan: { countsHere: false, hops: 1 }, timeoutMs: 700 }]);
    expect(counted).toEqual(["forwarded"]);
  });

  test.each(["storage", "not-ready"] as const)(
    "that fails here with %s is forwarded once, for the time that is left",
    (code) => {
      const { env, requests, told, ended, codes } = setUp();
      requests.onClient(1, what, undefined, 1_000);
      const [request] = told.coordinated as [number];
      env.now += 400;
      requests.onAnswer(request, failed(code));
      expect(told.forwarded).toEqual([{ request, plan: { hops: 1 }, timeoutMs: 600 }]);
      requests.onAnswer(request, failed(code));
      expect(codes()).toEqual([code]);
      expect(ended).toEqual([{ kind: "get", startedAt: 0, deadline: 1_000 }]);
      expect(told.served).toEqual([]);
      // The request has ended, so a further answer changes nothing.
      requests.onAnswer(request, failed(code));
      expect(codes()).toHaveLength(1);
      requests.onClient(2, what, undefined, 1_000);
      env.now += 1_000;
      requests.onAnswer(told.coordinated[1]!, failed(code));
      expect([codes().length, told.forwarded.length, requests.size]).toEqual([2, 1, 0]);
    },
  );

  test("gets no reply after the client has abandoned it", () => {
    const { requests, told, counted, replies } = setUp();
    requests.onClient(1, what, undefined);
    requests.onAbandoned(1);
    requests.onAnswer(told.coordinated[0]!, failed("quorum"));
    expect([replies(), told.dropped, counted]).toEqual([[], told.coordinated, ["abandoned"]]);
  });

  test("at a light client is forwarded with a hop count of 0, and is not retried", () => {
    const { requests, told, codes } = setUp({ isLight: true });
    requests.onClient(1, what, undefined);
    expect(told.coordinated).toEqual([]);
    expect(told.forwarded[0]).toMatchObject({ plan: { countsHere: false, hops: 0 } });
    requests.onAnswer(told.forwarded[0]!.request, failed("storage"));
    expect([told.forwarded.length, codes()]).toEqual([1, ["storage"]]);
  });
});

describe("a request that a peer has forwarded", () => {
  const asked = (hops: number): CoordinateGet => ({
    kind: "coordinate-get",
    request: 9,
    ring: 0,
    ttlMs: 300,
    key: KEY,
    r: undefined,
    hops,
  });

  test("is coordinated by a quorum member, by a node that knows no member, and after the last hop", () => {
    const { env, requests, told } = setUp();
    requests.onCoordinate(third, asked(1));
    told.counts = false;
    requests.onCoordinate(third, asked(HOPS_MAX));
    env.ring = undefined;
    requests.onCoordinate(third, asked(1));
    expect(told.coordinated).toHaveLength(3);
    requests.onAnswer(told.coordinated[0]!, failed("storage"));
    expect(told.answers).toMatchObject([{ to: third, message: { kind: "coordinate-reply", request: 9 }, asked: 1 }]);
    expect(told.forwarded).toEqual([]);
    expect(requests.size).toBe(2);
  });

  test("is forwarded again by any other node, with one more hop and not back to the peer", () => {
    const { env, requests, told } = setUp();
    told.counts = false;
    requests.onCoordinate(third, asked(1));
    expect(told.forwarded).toMatchObject([{ plan: { tried: [third], hops: 2 }, timeoutMs: 300 }]);
    expect(env.notes).toEqual([{ what: "handed-on", key: KEY, from: third }]);
  });

  test("is refused when too many are in flight", () => {
    const { requests, told } = setUp({ requestsMax: 0 });
    requests.onCoordinate(third, asked(0));
    expect(told.answers.map(({ message }) => codeOf(message.result))).toEqual(["overloaded"]);
    expect(requests.size).toBe(0);
  });
});
