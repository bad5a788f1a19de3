/**
 * Decides which servers a light client or guest is connected to. In a healthy cluster that is one, its home, which
 * forwards its requests. States:
 *
 *   searching  No server is usable, so the known addresses are added one after another. A server is usable once it is
 *              linked, responds, is not leaving, and has reported the servers that it reaches.
 *   settled    The client stays with the usable server that reaches most others. If that is no majority, the home may
 *              be cut off, so the client also connects to the servers that the home does not reach.
 *   moving     The home reaches a server that comes earlier in the client's rendezvous order. After a random delay the
 *              client connects to it, and leaves the old home only when the new one is usable.
 *
 * Behind a load balancer, the client cannot choose. It stays with the server that it gets, and dials again if that one
 * stops answering, is cut off from most others, or is no member.
 *
 * Limits: the configured addresses, and SERVERS_MAX learned ones.
 */

import { hash52 } from "../../base/hash52.ts";
import { rendezvousOrder } from "../../base/rendezvous.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, ClientServers, ServerState } from "../driver/ports.ts";
import { SERVERS_MAX, type ServerNews } from "../wire/signaling-news.ts";
import { dialable } from "./server-addresses.ts";
import type { ServerMemory } from "./server-memory.ts";

/** How long an address may take to join before the next one is added, and how long its link may take after that. */
const JOIN_MS = 1_000;
const LINK_MS = 4_000;
/** Behind a load balancer, a home that has become suspect gets this long to answer after all. */
const SUSPECT_MS = 250;
/** A server that is no longer needed stays connected this long, so that its replies can arrive. */
const LINGER_MS = 2_000;
/** Moves are spread over this time, so that a restarted server gets its clients back gradually. */
const MOVE_WITHIN_MS = 30_000;
/** The time for a move to succeed. After a failure, the wait before the next attempt doubles. */
const MOVE_MS = 10_000;
const MOVE_AGAIN_MS = 60_000;
const MOVE_AGAIN_DOUBLINGS_MAX = 6;
/** Enough keys for an even spread, and too few to identify a browser by the remembered one. */
const KEYS = 4_096;

type Timer = "search" | "visit" | "linger" | "move" | "again" | "redial";

export interface ServerChoiceOptions {
  readonly self: NodeId;
  readonly seeds: readonly string[];
  readonly clock: Clock;
  readonly random: (count: number) => Uint8Array;
  /** A page's record of its last visit. */
  readonly memory?: ServerMemory;
  /** Replaces the connection to this address. */
  readonly redial?: (address: string) => void;
  /** Tests shorten this. */
  readonly moveWithinMs?: number;
}

export class ServerChoice implements ClientServers {
  readonly #options: ServerChoiceOptions;
  readonly #onChange: (addresses: readonly string[]) => void;
  readonly #key: number;
  /** The known addresses, each with its server's node if that is known. Configured addresses come first. */
  readonly #known = new Map<string, NodeId | undefined>();
  readonly #used = new Set<string>();
  readonly #joined = new Set<string>();
  /** For each linked server, the servers that it reaches, including itself. */
  readonly #reach = new Map<NodeId, readonly NodeId[]>();
  /** The linked servers that are behind a load balancer. */
  readonly #balanced = new Set<NodeId>();
  #redials = 0;
  readonly #failedMoves = new Map<NodeId, { readonly count: number; readonly until: number }>();
  readonly #timers = new Map<Timer, () => void>();
  #state: ServerState = { members: [], up: [], needsAll: false };
  #home: NodeId | undefined;
  /** The address that the search has added last. */
  #trial: string | undefined;
  #move: { readonly node: NodeId; readonly address: string } | undefined;
  /** Whether a server may also be linked through another server's room, because its own address does not answer. */
  #mayVisit = false;
  #isPending = false;
  #isClosed = false;

  /** `onChange` gets the addresses to be connected to, whenever they, `allows` or `indirect` may have changed. */
  constructor(options: ServerChoiceOptions, onChange: (addresses: readonly string[]) => void) {
    this.#options = options;
    this.#onChange = onChange;
    const last = options.memory?.read();
    this.#key = last?.key ?? hash52(options.self) % KEYS;
    this.#trial = last?.home ?? options.seeds[0];
    for (const address of options.seeds) this.#known.set(address, undefined);
    for (const { address, node } of last?.servers ?? []) this.#known.set(address, node);
  }

  get indirect(): readonly NodeId[] {
    return (this.#home && this.#reach.get(this.#home)?.filter((node) => node !== this.#home)) ?? [];
  }

  /** Whether the client should have a link to this peer. Always true for a tab. */
  allows(peer: NodeId): boolean {
    const isServer = this.#state.members.includes(peer) || [...this.#known.values()].includes(peer);
    return !isServer || this.#mayVisit || this.#used.has(this.#roomOf(peer) ?? "");
  }

  start(): void {
    this.#try(this.#trial);
    this.#onChange([...this.#used]);
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#timers.values()) cancel();
  }

  update(state: ServerState): void {
    this.#state = state;
    this.#evaluateSoon();
  }

  onJoined(address: string, node: NodeId | undefined): void {
    this.#joined.add(address);
    this.#known.set(address, node);
    if (node === undefined) this.widen();
    else if (address === this.#trial) this.#after("search", LINK_MS, () => this.#tryNext());
    this.#evaluateSoon();
  }

  /** The connection to this address was lost or refused, or could not be made. */
  onDown(address: string): void {
    this.#joined.delete(address);
    if (address === this.#trial) this.#tryNext();
    if (address === this.#move?.address) this.#giveUpMove();
    this.#evaluateSoon();
  }

  /** Makes a search use all servers at once, as when it has reached one that refuses it or has no node. */
  widen(): void {
    this.#mayVisit ||= this.#home === undefined;
    this.#evaluateSoon();
  }

  onNews(from: NodeId, news: ServerNews): void {
    const { seeds } = this.#options;
    const before = [...this.#reach.values()].flat();
    const reached = [...new Set([from, ...news.servers.map(({ node }) => node)])];
    if (news.balanced === true) this.#balanced.add(from);
    for (const { node, address } of dialable(news, [...seeds, ...this.#joined])) {
      // A server that has returned deserves a new attempt.
      if (!before.includes(node)) this.#failedMoves.delete(node);
      if (this.#joined.has(address)) continue;
      this.#forget((other, at) => other === node && at !== address);
      if (this.#known.size >= seeds.length + SERVERS_MAX) this.#forget((other) => !reached.includes(other!));
      if (this.#known.size < seeds.length + SERVERS_MAX || this.#known.has(address)) this.#known.set(address, node);
    }
    this.#reach.set(from, reached);
    this.#evaluateSoon();
  }

  onLinkLost(peer: NodeId): void {
    this.#balanced.delete(peer);
    if (this.#reach.delete(peer)) this.#evaluateSoon();
  }

  /** Events arrive from inside the transport's own calls, which must end before sockets are opened or closed. */
  #evaluateSoon(): void {
    if (this.#isPending) return;
    this.#isPending = true;
    queueMicrotask(() => {
      this.#isPending = false;
      if (!this.#isClosed) this.#evaluate();
    });
  }

  #evaluate(isLingerOver = false): void {
    const { members, up } = this.#state;
    const usable = members.filter((node) => this.#reach.has(node) && up.includes(node) && this.#roomOf(node));
    const before = this.#home;
    const home = rendezvousOrder(this.#key, usable).sort((a, b) => this.#standing(b) - this.#standing(a))[0];
    this.#home = home;
    if (before === undefined && home !== undefined) this.#endSearch();
    if (home !== undefined) this.#settle(home, isLingerOver);
    else if (before !== undefined) this.#beginSearch(before);
    else if (this.#mayVisit) for (const address of this.#unusedAddresses()) this.#used.add(address);
    else if (this.#trial === undefined && this.#unusedAddresses().length > 0) this.#tryNext();
    this.#planRedial(home === undefined && before !== undefined);
    this.#onChange([...this.#used]);
  }

  #planRedial(hasLostHome: boolean): void {
    const isServed = this.#home !== undefined && 2 * this.#standing(this.#home) >= this.#state.members.length;
    const [address] = [...this.#balanced].flatMap((node) => this.#roomOf(node) ?? []);
    if (isServed) this.#redials = 0;
    if (isServed || address === undefined) return this.#cancel("redial");
    if (this.#timers.has("redial")) return;
    // The wait grows, because the other servers may really be down.
    const waitMs = (hasLostHome ? SUSPECT_MS : LINK_MS) * 2 ** Math.min(this.#redials, MOVE_AGAIN_DOUBLINGS_MAX);
    this.#after("redial", waitMs, () => {
      this.#redials++;
      this.#options.redial?.(address);
    });
  }

  /** How many servers this one reaches; Infinity for any majority. */
  #standing(node: NodeId): number {
    const { members } = this.#state;
    const count = this.#reach.get(node)!.filter((other) => members.includes(other)).length;
    return 2 * count > Math.min(members.length, SERVERS_MAX) ? Infinity : count;
  }

  #beginSearch(lastHome: NodeId): void {
    for (const name of ["visit", "linger", "move", "again"] as const) this.#cancel(name);
    this.#move = undefined;
    this.#mayVisit = false;
    this.#trial = this.#roomOf(lastHome);
    // A link that has ended on a working connection is usually replaced at once, as when a guest renews its grant.
    if (this.#trial === undefined || this.#reach.has(lastHome)) this.#tryNext();
    else this.#after("search", JOIN_MS, () => this.#tryNext());
  }

  #endSearch(): void {
    this.#cancel("search");
    this.#trial = undefined;
    this.#mayVisit = false;
  }

  #tryNext(): void {
    this.#try(this.#unusedAddresses()[0]);
    this.#evaluateSoon();
  }

  #try(address: string | undefined): void {
    this.#trial = address;
    // No address is left, but a connected server may still relay a link to one that is usable.
    if (address === undefined) return this.#after("search", LINK_MS, () => this.widen());
    this.#used.add(address);
    this.#after("search", JOIN_MS, () => this.#tryNext());
  }

  /** In the client's own order, so that the clients of a failed server spread over the others. */
  #unusedAddresses(): string[] {
    const unused = [...this.#known].filter(([at, node]) => !this.#used.has(at) && !(node && this.#roomOf(node)));
    return rendezvousOrder(this.#key, new Set(unused.map(([at, node]) => node ?? at))).flatMap((name) =>
      unused.filter(([at, node]) => (node ?? at) === name).map(([at]) => at),
    );
  }

  #settle(home: NodeId, isLingerOver: boolean): void {
    const { members, needsAll } = this.#state;
    const reached = this.#reach.get(home)!;
    const hasMajority = this.#standing(home) === Infinity;
    this.#mayVisit &&= needsAll;
    this.#forget((node) => !members.includes(node!) && !reached.includes(node!));
    this.#planMove(home, hasMajority ? reached : []);
    if (!needsAll) this.#cancel("visit");
    else if (!this.#mayVisit && !this.#timers.has("visit")) this.#after("visit", JOIN_MS, () => this.#beginVisits());

    const needed = new Set([this.#roomOf(home), this.#move?.address]);
    for (const [address, node] of this.#known) {
      const room = node && this.#roomOf(node);
      // Joining the room of a server that is being visited would replace its link in the middle of a call.
      const isCalled = needsAll && (room !== undefined || !this.#mayVisit);
      if (isCalled || (!hasMajority && !reached.includes(node!))) needed.add(room ?? address);
    }
    for (const address of needed) if (address !== undefined) this.#used.add(address);
    for (const address of this.#used)
      if (!needed.has(address) && (isLingerOver || !this.#joined.has(address))) this.#used.delete(address);
    if ([...this.#used].every((address) => needed.has(address))) this.#cancel("linger");
    else if (!this.#timers.has("linger")) this.#after("linger", LINGER_MS, () => this.#evaluate(true));

    const servers = [...this.#known].flatMap(([address, node]) => (node === undefined ? [] : [{ address, node }]));
    const isOnly = members.length === 1;
    this.#options.memory?.write(isOnly ? undefined : { key: this.#key, home: this.#roomOf(home)!, servers });
  }

  #beginVisits(): void {
    this.#mayVisit = true;
    this.#evaluate();
  }

  #planMove(home: NodeId, reached: readonly NodeId[]): void {
    const { clock, random, moveWithinMs = MOVE_WITHIN_MS } = this.#options;
    const isCandidate = (node: NodeId): boolean =>
      reached.includes(node) &&
      this.#addressesOf(node).length > 0 &&
      (this.#failedMoves.get(node)?.until ?? 0) <= clock.now();
    const node = rendezvousOrder(this.#key, [home, ...this.#state.members.filter(isCandidate)])[0]!;
    if (node === home || (this.#move ?? { node }).node !== node) {
      this.#move = undefined;
      this.#cancel("move");
    }
    if (node === home || this.#timers.has("move")) return;
    // The fixed part spares a short script the second connection.
    this.#after("move", moveWithinMs * (0.1 + (0.9 * random(1)[0]!) / 256), () => {
      const addresses = this.#addressesOf(node);
      const address = addresses[(this.#failedMoves.get(node)?.count ?? 0) % addresses.length];
      if (address !== undefined) {
        this.#move = { node, address: this.#roomOf(node) ?? address };
        this.#after("move", MOVE_MS, () => this.#giveUpMove());
      }
      this.#evaluate();
    });
  }

  #giveUpMove(): void {
    const { node } = this.#move!;
    const count = this.#failedMoves.get(node)?.count ?? 0;
    const waitMs = MOVE_AGAIN_MS * 2 ** Math.min(count, MOVE_AGAIN_DOUBLINGS_MAX);
    this.#failedMoves.set(node, { count: count + 1, until: this.#options.clock.now() + waitMs });
    this.#move = undefined;
    this.#cancel("move");
    // A timer may fire a moment before the clock shows its time.
    this.#after("again", waitMs + JOIN_MS, () => this.#evaluate());
    this.#evaluateSoon();
  }

  /** Drops learned addresses that are not connected. */
  #forget(isGone: (node: NodeId | undefined, address: string) => boolean): void {
    for (const [address, node] of this.#known) {
      if (!isGone(node, address) || this.#joined.has(address) || this.#options.seeds.includes(address)) continue;
      this.#known.delete(address);
      this.#used.delete(address);
      if (node !== undefined) this.#failedMoves.delete(node);
    }
  }

  #addressesOf(node: NodeId): string[] {
    return [...this.#known].flatMap(([address, other]) => (other === node ? [address] : []));
  }

  /** The address at which the client is connected to this server. */
  #roomOf(node: NodeId): string | undefined {
    return this.#addressesOf(node).find((address) => this.#joined.has(address));
  }

  #after(name: Timer, delayMs: number, callback: () => void): void {
    this.#cancel(name);
    if (this.#isClosed) return;
    const fire = (): void => {
      this.#timers.delete(name);
      callback();
    };
    this.#timers.set(name, this.#options.clock.after(delayMs, fire));
  }

  #cancel(name: Timer): void {
    this.#timers.get(name)?.();
    this.#timers.delete(name);
  }
}
