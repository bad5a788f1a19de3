/** Tests whole members against a guest whose messages are written by hand, so that no client-side check applies. */

import { afterEach, describe, expect, test, vi } from "vitest";
import { Gate } from "./extensions/access/gate.ts";
import type { GuestPass, GuestStanding } from "./extensions/access/guest-protocol.ts";
import { guestId, operationPrefix } from "./dynamo/protocol/person.ts";
import type { Role } from "./extensions/access/role.ts";
import { UsageSheet } from "./extensions/access/usage-sheet.ts";
import { KnownRecords, RANGES_MAX } from "./extensions/follow/known-ranges.ts";
import { FailureDetector } from "./dynamo/membership/failure-detector.ts";
import type { Actor, Key, NodeId, OperationId } from "./dynamo/protocol/identifiers.ts";
import type { ClientResult, ClientWrite, KnownRanges, Message } from "./dynamo/protocol/message.ts";
import type { Clock } from "./dynamo/replica/dvvset.ts";
import { type Bench, type EventBody, cluster, text, values } from "./testing/node-bench.ts";

const PERSON = "a".repeat(20);
const hex = (n: number, digits: number) => n.toString(16).padStart(digits, "0");
const grantUntil = (ms: number) => hex(Math.ceil(ms / 1_000), 20);
const GRANT = grantUntil(1e9);
let serial = 0;

class RawGuest {
  readonly node: NodeId;
  readonly #bench: Bench;
  readonly #member: NodeId;

  constructor(bench: Bench, member: NodeId, terms: Partial<GuestPass> = {}) {
    const guest = { person: PERSON, role: "pupil", scopes: [], grant: GRANT, personalGrant: undefined, ...terms };
    this.node = guestId(guest.person, hex(++serial, 4));
    this.#bench = bench;
    this.#member = member;
    bench.inboxes.set(this.node, []);
    bench.deliver(member, { kind: "peer-connected", peer: this.node, guest });
    this.greet();
  }

  get standing() {
    return JSON.parse(this.received("access-message").at(-1)?.text ?? "null") as GuestStanding | null;
  }

  get isDisconnected() {
    return this.#bench.inboxes.get(this.node)!.some(({ kind }) => kind === "peer-lost");
  }

  received<Kind extends Message["kind"]>(kind: Kind) {
    return this.#bench.inboxes
      .get(this.node)!
      .flatMap((event) => (event.kind === "message-received" ? [event.message] : []))
      .filter((message): message is Extract<Message, { kind: Kind }> => message.kind === kind);
  }

  /** The member handles the `next` events before any reply of its peers or its disk. */
  send(message: Message, ...next: EventBody[]) {
    const epoch = this.received("ping").at(-1)?.epoch ?? 0;
    this.#bench.deliver(this.#member, { kind: "message-received", from: this.node, epoch, message }, ...next);
  }

  greet() {
    this.send({ kind: "ping", sequence: 1, epoch: 1 });
  }

  put(key: string, claims: Partial<ClientWrite> = {}) {
    const request = ++serial;
    const operation = (operationPrefix(this.node) + hex(request, 16)) as OperationId;
    const actor = (this.node + hex(request, 16)) as Actor;
    const write = { value: text("guest"), context: [], operation, actor, at: this.#bench.now, w: undefined, ...claims };
    this.send({ kind: "coordinate-put", request, ring: 0, ttlMs: 5_000, hops: 0, key: key as Key, write });
    const result = this.received("coordinate-reply").find((reply) => reply.request === request)?.result;
    if (result?.outcome !== "failed") return result?.outcome;
    return result.failure.code === "denied" ? result.failure.why : result.failure.code;
  }

  follow(prefix: string, isOneKey = true, id = ++serial, limit?: number, known?: KnownRanges) {
    const window = { id, after: undefined, reverse: false, limit, until: undefined };
    this.send({ kind: "follow-request", request: id, prefix, isOneKey, window, after: "", since: undefined, known });
    return this.received("follow-page").at(-1);
  }
}

function classroom(role: Role = { read: ["p/ada"], write: ["shared/"] }, config = {}) {
  const { bench, ids } = cluster(3, config);
  const [a, b, c] = ids as [NodeId, NodeId, NodeId];
  bench.changeAccess(a, { kind: "set-role", name: "pupil", role });
  return { bench, a, b, c, guest: new RawGuest(bench, b) };
}

const setOf = (result: ClientResult) => (result as Extract<ClientResult, { outcome: "got" }>).set;
const invented = (count: number, from = 0): Clock =>
  Array.from({ length: count }, (_, n) => ({ actor: hex(from + n, 48) as Actor, counter: 1 }));

describe("in a crowd", () => {
  afterEach(() => void vi.restoreAllMocks());

  /** Forty users in groups of five. `visited` collects those whose pass the member reads. */
  function crowd(members = 1) {
    const { bench, ids } = cluster(members, { lightPeersMax: 100 });
    const a = ids[0]!;
    const channels = { listen: ["all", "to/{self}"], send: ["/"] };
    const role = { write: ["g/"], presence: ["{scope}"], channels, limits: { storedBytes: 1_000 } };
    bench.changeAccess(a, { kind: "set-role", name: "pupil", role });
    const join = (n: number, member = a) =>
      new RawGuest(bench, member, { person: hex(n, 20), scopes: [`s${Math.floor(n / 5)}`], issuedAt: 1 });
    const guests = Array.from({ length: 40 }, (_, n) => join(n));
    bench.run(2_000);
    const visited = new Set<number>();
    for (const [n, { node }] of guests.entries()) {
      const { pass } = bench.nodes.get(a)!.access!.sessions.admitted(node)!;
      for (const [name, value] of Object.entries(pass))
        Object.defineProperty(pass, name, { get: (): unknown => (visited.add(n), value) });
    }
    return { bench, a, ids, guests, join, visited };
  }

  test("ticks, a join, a write and a leave visit no other guest", () => {
    const { bench, a, guests, join, visited } = crowd();
    const lookups = vi.spyOn(FailureDetector.prototype, "isLight");
    expect(join(99).standing?.type).toBe("admitted");
    expect(guests[0]!.put("g/k")).toBe("put");
    bench.deliver(a, { kind: "peer-lost", peer: guests[1]!.node });
    bench.run(2_000);
    expect([...visited]).toEqual([0, 1]);
    expect(lookups).not.toHaveBeenCalledWith(guests[2]!.node);
    expect(bench.nodes.get(a)!.inspect(false).peers).toEqual([]);
  });

  test("silent guests are disconnected, and their sessions and users' records are released", () => {
    const { bench, a, guests } = crowd();
    bench.run(30_000);
    expect(guests.filter((guest) => !guest.isDisconnected)).toEqual([]);
    expect(bench.nodes.get(a)!.access!.guests()).toEqual([]);
    expect(bench.nodes.get(a)!.inspect().sizes).toMatchObject({ peers: 0, followed: 0 });
  });

  test.each([
    ["$presence/s0", 4],
    [`to/${hex(7, 20)}`, 1],
    ["all", 39],
  ])("a message on %s is offered only to its %i listeners", (channel, count) => {
    const { guests } = crowd();
    const offers = vi.spyOn(Gate.prototype, "mayReceive");
    const author = guests[0]!.node;
    guests[0]!.send({
      kind: "channel-message",
      channel,
      text: "",
      to: undefined,
      author,
      stream: 1,
      sequence: 1,
      covered: [],
    });
    expect(guests.flatMap((guest) => guest.received("channel-message"))).toHaveLength(count);
    expect(offers).toHaveBeenCalledTimes(count);
  });

  test("a channel whose name merely contains a guest's scope is not sent to that guest", () => {
    const { guests } = crowd();
    const message = { channel: "to/s0", text: "", to: undefined, author: guests[0]!.node, stream: 1, sequence: 1 };
    guests[0]!.send({ kind: "channel-message", ...message, covered: [] });
    expect(guests.flatMap((guest) => guest.received("channel-message"))).toEqual([]);
  });

  test("a quota spans three members, and its figure stays current, without a search of any partition", () => {
    const { bench, ids, join } = crowd(3);
    const tabs = ids.map((member) => join(99, member));
    // Saving reads the changed lines too.
    for (const node of bench.nodes.values()) vi.spyOn(node.access!.ledger, "save").mockReturnValue();
    const searches = vi.spyOn(UsageSheet.prototype, "sums");
    for (const [n, tab] of [...tabs, tabs[0]!].entries()) {
      expect(tab.put(`g/${n}`)).toBe("put");
      expect(tab.standing).toMatchObject({ storedBytes: 228 * (n + 1) });
      bench.run(2_000);
    }
    expect(searches).not.toHaveBeenCalled();
    expect(tabs[1]!.put("g/4")).toBe("stored-bytes");
  });

  test("saving one person's usage parses no other person's lines", () => {
    const sheet = new UsageSheet();
    for (let n = 0; n < 100; n++) sheet.add(hex(n, 20), "g", 10);
    const before = sheet.text;
    const parses = vi.spyOn(JSON, "parse");
    sheet.add(hex(50, 20), "g", 5);
    expect(sheet.text).toBe(before.replace(`${hex(50, 20)}"g" 10`, `${hex(50, 20)}"g" 15`));
    expect(parses).toHaveBeenCalledTimes(1);
  });
});

describe("what a guest's requests cost", () => {
  const outcomes = (count: number, call: (i: number) => unknown) => Array.from({ length: count }, (_, i) => call(i));

  test("a delete costs its key and its tombstone", () => {
    const { bench, guest } = classroom({ write: ["shared/"], limits: { valueBytes: 100, bytesPerSecond: 100 } });
    const remove = (i: number) => guest.put(`shared/${hex(i, 1_000)}`, { value: null });
    expect(outcomes(3, remove)).toEqual(["put", "overloaded", "overloaded"]);
    bench.run(9_000);
    expect(remove(3)).toBe("put");
  });

  test("a small put costs the siblings that it stores again, and waits if the debt is soon paid", () => {
    const { bench, a, guest } = classroom();
    bench.put(a, "shared/k", "x".repeat(300_000));
    expect(outcomes(5, () => guest.put("shared/k"))).toEqual(["put", "put", "put", "put", undefined]);
    bench.run(1_500);
    expect(setOf(bench.get(a, "shared/k")).siblings).toHaveLength(6);
  });

  test("gets and lists of large values share one rate, which other persons keep", () => {
    const { bench, a, b, guest } = classroom({ read: ["p/"], limits: { requestsPerSecond: 5 } });
    bench.put(a, "p/ada", "x".repeat(800_000));
    const get = (by = guest) => {
      by.send({ kind: "coordinate-get", request: 1, ring: 0, ttlMs: 1_000, hops: 0, key: "p/ada" as Key, r: 1, pr: 0 });
      return by.received("coordinate-reply").at(-1)?.result.outcome;
    };
    expect([get(), get(), get()]).toEqual(["got", "got", "failed"]);
    expect(guest.follow("p/", false)).toBeUndefined();
    expect(get(new RawGuest(bench, b, { person: "b".repeat(20) }))).toBe("got");
    bench.run(1_500);
    expect(guest.received("follow-page")).toMatchObject([{ records: [{ key: "p/ada" }] }]);
    expect(get()).toBe("failed");
  });

  test("changes that are pushed to a guest have a rate of their own, and a later page has what was withheld", () => {
    const { bench, a, guest } = classroom({ read: ["p/"], write: ["shared/"], limits: { requestsPerSecond: 5 } });
    for (const prefix of ["p/", "p/a"]) guest.follow(prefix, false);
    for (let i = 0; i < 8; i++) bench.put(a, `p/a${i}`, "x".repeat(400_000));
    expect(guest.received("follow-news")).toHaveLength(4);
    expect(guest.put("shared/k")).toBe("put");
    expect(guest.follow("p/a7")?.records).toHaveLength(1);
  });

  test("a list that is abandoned after its first page costs all that the member has gathered for it", () => {
    const { bench, a, guest } = classroom({ read: ["p/"], limits: { requestsPerSecond: 10 } });
    for (let i = 0; i < 16; i++) bench.put(a, `p/${i}`, "x".repeat(600_000));
    expect(guest.follow("p/", false, 1)?.next).toBeDefined();
    guest.send({ kind: "follow-end", id: 1 });
    bench.run(3_000);
    expect(guest.follow("p/1")?.outcome).toBe("refused");
  });

  test("the ranges that a return visit compares cost their records, although none is sent", () => {
    const { bench, a, guest } = classroom({ read: ["p/"], limits: { requestsPerSecond: 1 } });
    bench.put(a, "p/large", "x".repeat(200_000));
    for (let i = 0; i < 256; i++) bench.put(a, `p/k/${i}`, "");
    // The person may read 256 KiB at once. These two lists leave less than the 64 KiB that 64 ranges cost.
    guest.follow("p/large");
    const { records } = guest.follow("p/k/", false, 1)!;
    const known = new KnownRecords({ prefix: "p/k/", isOneKey: false }, records, RANGES_MAX).rangesAfter("");
    expect(guest.follow("p/k/", false, 1, undefined, known)).toMatchObject({ records: [], same: { length: 64 } });
    guest.follow("p/k/0");
    expect(guest.received("follow-page")).toHaveLength(3);
    bench.run(1_500);
    expect(guest.received("follow-page")).toHaveLength(4);
  });

  test("a list costs its keys, even if their values are empty", () => {
    const { bench, a, guest } = classroom({ read: ["p/"], limits: { requestsPerSecond: 1 } });
    for (let i = 0; i < 500; i++) bench.put(a, `p/${hex(i, 1_000)}`, "");
    expect(guest.follow("p/", false)?.records).toHaveLength(500);
    expect(guest.follow("p/", false)?.outcome).toBe("refused");
  });
});

describe("what a guest claims", () => {
  test("a write to a replica is not stored, whether it is sent directly or routed in a member's name", () => {
    const { bench, a, b, guest } = classroom();
    bench.put(a, "source", "value");
    const record = { key: "p/bob" as Key, set: setOf(bench.get(a, "source")), hintFor: undefined };
    const header = { request: 1, ring: 0, ttlMs: 5_000 };
    const message = { kind: "replica-put", ...header, ...record, purpose: "write", durability: "strict" } as const;
    const sender = { node: a, epoch: 1 } as Extract<Message, { kind: "routed" }>["sender"];
    guest.send(message);
    guest.send({ kind: "routed", to: b, epoch: 1, sender, relays: [], lane: "foreground", message });
    expect(setOf(bench.get(b, "p/bob", 3)).siblings).toEqual([]);
  });

  test("invented actors do not enter the key's clock", () => {
    const { bench, a, guest } = classroom();
    for (const from of [0, 25_000]) expect(guest.put("shared/k", { context: invented(25_000, from) })).toBe("put");
    expect(setOf(bench.get(a, "shared/k")).clock).toHaveLength(2);
  });

  test.each([50, Number.MAX_SAFE_INTEGER])("the future counter %d does not affect another writer's puts", (counter) => {
    const { bench, a, b, c, guest } = classroom();
    const first = bench.put(a, "shared/k", "first");
    const context = setOf(bench.get(a, "shared/k")).clock.map(({ actor }) => ({ actor, counter }));
    for (const other of [b, c]) bench.cut.add(`${other} ${a}`);
    guest.put("shared/k", { context });
    bench.run(1_500);
    bench.cut.clear();
    expect(bench.put(a, "shared/k", "second", first).outcome).toBe("put");
    expect(values(bench.get(c, "shared/k", 3))).toEqual(["guest", "second"]);
  });

  test("an honest context is kept although the guest's member has missed the write", () => {
    const { bench, a, b, guest } = classroom();
    bench.cut.add(`${a} ${b}`);
    const first = bench.put(a, "shared/k", "first") as Extract<ClientResult, { outcome: "put" }>;
    bench.cut.clear();
    guest.put("shared/k", { context: first.clock });
    expect(values(bench.get(a, "shared/k", 3))).toEqual(["guest"]);
  });

  test("another writer's operation id or actor, no actor, and a huge own counter are denied", () => {
    const { bench, a, guest } = classroom();
    bench.put(a, "shared/k", "first");
    const { operation, dots } = setOf(bench.get(a, "shared/k")).siblings[0]!;
    const actor = (guest.node + hex(0, 16)) as Actor;
    const huge = { actor, context: [{ actor, counter: Number.MAX_SAFE_INTEGER }] };
    for (const claims of [{ operation }, { actor: dots[0]!.actor }, { actor: undefined }, huge])
      expect(guest.put("shared/k", claims)).toBe("claim");
    expect(values(bench.get(a, "shared/k", 3))).toEqual(["first"]);
  });

  test("a write is not dated after the member's clock", () => {
    const { bench, a, guest } = classroom();
    guest.put("shared/k", { at: bench.now + 9_000 });
    expect(setOf(bench.get(a, "shared/k")).siblings[0]!.at).toBe(bench.now);
  });

  test("under last-write-wins, a write beats a version from a clock that is ahead of its member's", () => {
    const { bench, a, guest } = classroom();
    const [key, policy, at] = ["shared/k" as Key, "last-write-wins" as const, bench.now + 3_000];
    const write = { value: text("ahead"), context: [], operation: hex(1, 32) as OperationId, at, w: 3, policy };
    bench.deliver(a, { kind: "client-put", request: 1e6, key, write, prefer: undefined, timeoutMs: undefined });
    expect(guest.put(key, { at: at + 1, policy })).toBe("put");
    expect(values(bench.get(a, key, 3))).toEqual(["guest"]);
  });

  test("long clocks count towards the size of a page", () => {
    const { bench, a, guest } = classroom();
    for (const n of [1, 2])
      bench.put(a, `shared/${n}`, "x", { outcome: "put", clock: invented(3_000) } as ClientResult);
    expect(guest.follow("shared/", false)?.records).toHaveLength(1);
  });

  test("a person with 4,096 entries in a clock cannot add another, but other persons can", () => {
    const { bench, a, b, guest } = classroom();
    const clock: Clock = invented(4_095).map((dot) => ({ ...dot, actor: (guest.node + dot.actor.slice(32)) as Actor }));
    bench.put(a, "shared/k", "first", { outcome: "put", clock } as ClientResult);
    const outcomes = ["e", "f"].map((digit) => guest.put("shared/k", { actor: guest.node.padEnd(48, digit) as Actor }));
    expect(outcomes).toEqual(["put", "clock-entries"]);
    expect(new RawGuest(bench, b, { person: "b".repeat(20) }).put("shared/k")).toBe("put");
  });

  test("large siblings cannot grow a record beyond what a message can carry", () => {
    const { guest } = classroom({ write: ["/"], limits: { valueBytes: 2 ** 20, bytesPerSecond: 2 ** 24 } });
    const outcomes = [1, 2, 3, 4, 5].map(() => guest.put("k/1", { value: new Uint8Array(2 ** 20) }));
    expect(outcomes.slice(3)).toEqual(["put", "too-many-siblings"]);
  });

  test("a guest cannot lengthen a clock of 16,384 entries", () => {
    const { bench, a, guest } = classroom();
    bench.put(a, "shared/k", "first", { outcome: "put", clock: invented(16_382) } as ClientResult);
    expect([guest.put("shared/k"), guest.put("shared/k")]).toEqual(["put", "clock-entries"]);
  });

  test("following p/ada delivers nothing of p/adam, neither as a key nor as a prefix", () => {
    const { bench, a, guest } = classroom();
    for (const key of ["p/ada", "p/adam"]) bench.put(a, key, "before");
    expect(guest.follow("p/ada")?.records.map(({ key }) => key)).toEqual(["p/ada"]);
    expect(guest.follow("p/ada", false)).toMatchObject({ outcome: "refused", records: [] });
    for (const key of ["p/ada", "p/adam"]) bench.put(a, key, "after");
    expect(guest.received("follow-news").map(({ key }) => key)).toEqual(["p/ada"]);
  });
});

describe("limits", () => {
  test("a person's rate is shared by its links, does not affect others, and recovers", () => {
    const { bench, b, guest } = classroom({ write: ["/"], limits: { requestsPerSecond: 1 } });
    expect([1, 2, 3, 4, 5].map((n) => guest.put(`k/${n}`))).toEqual(["put", "put", "put", "put", "overloaded"]);
    expect(new RawGuest(bench, b).put("k/6")).toBe("overloaded");
    expect(new RawGuest(bench, b, { person: "b".repeat(20) }).put("k/6")).toBe("put");
    bench.run(1_000);
    expect(guest.put("k/7")).toBe("put");
  });

  test.each([
    { limits: {}, followers: 9, puts: 200 },
    { limits: { requestsPerSecond: 50 }, followers: 0, puts: 20 },
    { limits: {}, followers: 30, puts: 50 },
    { limits: {}, followers: 120, puts: 20 },
  ])("with $limits and $followers followers, 20 requests allow $puts puts", ({ limits, followers, puts }) => {
    const { bench, ids } = cluster(1);
    bench.changeAccess(ids[0]!, { kind: "set-role", name: "pupil", role: { write: ["/"], limits } });
    const [guest, ...others] = [..."abcd"].map((digit) => new RawGuest(bench, ids[0]!, { person: digit.repeat(20) }));
    for (let i = 0; i < followers; i++) others[i % 2]!.follow("k/", false);
    for (let i = 0; i < 10; i++) others[2]!.follow("other/", false);
    // The burst is 200 requests, and a request for a list always counts in full.
    for (let i = 0; i < 180; i++) guest!.follow("own/", false, 1);
    let count = 0;
    while (count <= 300 && guest!.put(`k/${count}`) === "put") count++;
    expect(Math.abs(count - puts)).toBeLessThanOrEqual(1);
  });

  test("an oversized value is denied, and too many bytes are throttled", () => {
    const { guest } = classroom({ write: ["/"], limits: { valueBytes: 100, bytesPerSecond: 10 } });
    const outcomes = [101, 100, 1].map((bytes) => guest.put("k/1", { value: new Uint8Array(bytes) }));
    expect(outcomes).toEqual(["value-bytes", "put", "overloaded"]);
  });

  test("windows that a guest has closed do not use up the leases of the holders", () => {
    const { bench, guest } = classroom({ read: ["/"] }, { followedMax: 2 });
    for (let id = 1; id <= 40; id++) {
      expect(guest.follow(`k/${id}`, true, id)).toMatchObject({ request: id, outcome: "page" });
      guest.send({ kind: "follow-end", id });
      bench.run(600);
    }
  });

  test("a person whose windows hold too much memory loses them, and other guests keep theirs", () => {
    const { bench, a, b, guest } = classroom({ read: ["/"] }, { cachedBytesMax: 2_000 });
    const other = new RawGuest(bench, b, { person: "b".repeat(20) });
    bench.put(a, "k/1", "x".repeat(1_000));
    other.follow("k/", false);
    for (let id = 1; id <= 8; id++) guest.follow("k/", false, id, 100 + id);
    bench.run(600);
    bench.put(a, "k/2", "later");
    expect([guest, other].map((each) => each.received("follow-news").length)).toEqual([0, 1]);
    expect(guest.follow("k/1")?.isFull).toBe(true);
  });

  test("a guest is told to fetch the changes that exceeded its budget, without waiting for its renewal", () => {
    const { bench, a, guest } = classroom({ read: ["/"], limits: { requestsPerSecond: 1 } });
    guest.follow("k/", false, 1);
    guest.follow("other/", false, 2);
    for (let i = 0; i < 8; i++) bench.put(a, `k/${i}`, "x".repeat(60_000));
    expect(guest.received("follow-news").length).toBeLessThan(8);
    for (let second = 0; second < 6; second++) {
      guest.greet();
      bench.run(1_000);
    }
    expect(guest.received("follow-renewed")).toMatchObject([{ stale: [1] }]);
  });

  test("follows and links beyond the role's limits are refused until one ends", () => {
    const { bench, b, guest } = classroom({ read: ["/"], limits: { follows: 1, links: 1 } });
    expect([guest.follow("k/1", true, 1)?.isFull, guest.follow("k/2")?.isFull]).toEqual([false, true]);
    guest.send({ kind: "follow-end", id: 1 });
    expect(guest.follow("k/2")?.outcome).toBe("page");
    expect(new RawGuest(bench, b).standing).toEqual({ type: "refused", why: "too-many-links" });
    bench.deliver(b, { kind: "peer-lost", peer: guest.node });
    expect(new RawGuest(bench, b).standing?.type).toBe("admitted");
  });
});

describe("revocation and expiry", () => {
  const revocation = { kind: "revoke-person", person: PERSON } as const;

  test("a revocation ends live values and the link at another member, and survives its restart", () => {
    const { bench, a, b, c, guest } = classroom();
    guest.follow("p/ada");
    expect(bench.changeAccess(a, revocation)).toEqual({ outcome: "changed", unconfirmed: [] });
    bench.put(a, "p/ada", "later");
    expect(guest.put("shared/k")).toBeUndefined();
    bench.run(2_000);
    expect(guest).toMatchObject({ standing: { why: "revoked" }, isDisconnected: true });
    expect(guest.received("follow-news")).toEqual([]);
    for (const node of [a, b, c]) bench.stop(node);
    bench.start(b);
    bench.run(3_000);
    expect(new RawGuest(bench, b).standing).toEqual({ type: "refused", why: "revoked" });
  });

  test("a member that was closed is unconfirmed, and learns of the revocation before it admits the guest", () => {
    const { bench, a, b, c } = classroom();
    bench.stop(c);
    expect(bench.changeAccess(a, revocation)).toEqual({ outcome: "changed", unconfirmed: [c] });
    for (const other of [a, b]) bench.cut.add(`${other} ${c}`);
    bench.start(c);
    const guest = new RawGuest(bench, c);
    expect(guest.standing).toBeNull();
    bench.cut.clear();
    for (const other of [a, b]) bench.link(other, c);
    guest.greet();
    expect(guest.standing).toEqual({ type: "refused", why: "revoked" });
  });

  test("a member with a full disk enforces a revocation, does not confirm it, and stores it later", () => {
    const { bench, a, b, guest } = classroom();
    bench.full.add(b);
    expect(bench.changeAccess(b, revocation)).toEqual({ outcome: "failed", code: "storage" });
    expect(guest.standing?.type).toBe("refused");
    expect(bench.changeAccess(a, revocation)).toEqual({ outcome: "changed", unconfirmed: [b] });
    bench.full.clear();
    bench.run(1_000);
    expect(bench.accessRows.get(b)).toContain(PERSON);
  });

  test("keepGuests refuses newcomers without giving them a personal grant, and keeps admitted guests", () => {
    const { bench, a, b } = classroom();
    const early = new RawGuest(bench, b, { personalGrant: "early" });
    bench.changeAccess(a, { kind: "revoke-grant", grant: GRANT, keepGuests: true });
    expect(early.standing).toMatchObject({ type: "admitted", personalGrant: "early" });
    expect(new RawGuest(bench, a).put("shared/k")).toBe("put");
    expect(new RawGuest(bench, b, { personalGrant: "late" }).standing).toEqual({ type: "refused", why: "revoked" });
  });

  test("a grant that expires while its guest is linked is refused from then on", () => {
    const { bench, b } = classroom();
    const guest = new RawGuest(bench, b, { grant: grantUntil(bench.now + 1_000) });
    expect(guest.put("shared/k")).toBe("put");
    bench.run(2_500);
    expect([guest.put("shared/k"), guest.standing]).toEqual([undefined, { type: "refused", why: "expired" }]);
  });

  test("a get is denied if the role loses the key while the get runs", () => {
    const { bench, a, guest } = classroom();
    bench.put(a, "p/ada", "value");
    guest.send(
      { kind: "coordinate-get", request: 1, ring: 0, ttlMs: 5_000, hops: 0, key: "p/ada" as Key, r: 2 },
      { kind: "change-access", request: 1_000, change: { kind: "set-role", name: "pupil", role: { read: ["x/"] } } },
    );
    expect(guest.received("coordinate-reply")).toMatchObject([{ result: { failure: { code: "denied" } } }]);
  });

  test("a changed role applies to a guest that is already linked", () => {
    const { bench, a, guest } = classroom();
    bench.changeAccess(a, { kind: "set-role", name: "pupil", role: { read: ["shared/"] } });
    expect(guest.standing).toMatchObject({ definition: { read: ["shared/"] } });
    expect(guest.put("shared/k")).toBe("rights");
  });
});
