/**
 * One run of the shared ring: a node for each student, the two sides of the room, and how far the class has come.
 *
 *   whole → cut → healed → found (a read returned siblings) → merged
 *
 * The teacher can cut again at any time. A student who leaves keeps a node, which goes on running.
 */

import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { CartClients, type Client } from "./cart-clients.ts";
import { CartCluster, type Hop } from "./cart-cluster.ts";
import { type Action, NODES_MAX, type OwnNode, type Phase, SIDES, type Side, type Version } from "./room-messages.ts";

export const NODES_MIN = 2;
const NEWS_MAX = 4;

interface Seat extends Client {
  readonly student: string;
  side: Side;
  hasChosenSide: boolean;
  sequence: number;
}

export interface BoardNode extends Pick<OwnNode, "side" | "isOwner" | "hintsFor"> {
  readonly node: string;
  readonly student: string;
  readonly name: string;
  readonly versions: readonly Version[];
}

/** What the projector shows. Writers and finders are given by the students' names. */
export interface Board {
  readonly phase: Phase;
  readonly quorum: number;
  /** Clockwise from the cart. */
  readonly nodes: readonly BoardNode[];
  readonly hops: readonly Hop[];
  /** `writes` counts the acknowledged writes of the latest cut. */
  readonly sides: Readonly<Record<Side, { readonly size: number; readonly writes: number }>>;
  /** The newest first. */
  readonly news: readonly { readonly id: number; readonly name: string; readonly words: string }[];
  readonly hasConflict: boolean;
  readonly finder: string | undefined;
  /** The siblings once they are found, and otherwise the last version that was written outside a cut. */
  readonly cart: readonly Version[];
  readonly merger: string | undefined;
}

export class SharedRing {
  readonly #cluster: CartCluster;
  readonly #clients: CartClients;
  readonly #nameOf: (student: string) => string;
  /** By node. */
  readonly #seats = new Map<string, Seat>();
  #phase: Phase = "whole";
  #writes = { left: 0, right: 0 };
  #news: readonly { readonly id: number; readonly node: string; readonly words: string }[] = [];
  #cart: readonly Version[] = [];
  #finder: string | undefined;
  #merge: { readonly by: string; readonly replaced: readonly number[] } | undefined;

  /** R and W of the students' requests. */
  quorum = 2;
  /** While the class is stopped, requests are refused. */
  isStopped = false;

  /** Needs at least NODES_MIN students. Those after the first NODES_MAX get no node. */
  constructor(students: readonly string[], seed: number, nameOf: (student: string) => string) {
    this.#nameOf = nameOf;
    for (const student of students.slice(0, NODES_MAX)) this.#addSeat(student, "left");
    this.#cluster = new CartCluster([...this.#seats.keys()], seed);
    this.#clients = new CartClients(this.#cluster, {
      quorum: () => this.quorum,
      sideOf: (node) => (this.#phase === "cut" ? this.#seats.get(node)!.side : undefined),
      onNews: (node, words) => {
        this.#news = [{ id: (this.#news[0]?.id ?? 0) + 1, node, words }, ...this.#news].slice(0, NEWS_MAX);
      },
      onSiblings: (node, siblings) => this.#onSiblings(node, siblings),
      onWritten: (version, replaced) => this.#onWritten(version, replaced),
    });
    this.splitEvenly();
  }

  /** Gives a late student a node on the smaller side, unless the student has one or the ring is full. */
  admit(student: string): void {
    if (this.#seatOf(student) !== undefined || this.#seats.size >= NODES_MAX) return;
    const [smaller, larger] = this.#sidesBySize();
    const via = this.#on(smaller)[0] ?? this.#on(larger)[0]!;
    const node = this.#addSeat(student, smaller);
    this.#cluster.join(node, via);
    if (this.#phase === "cut") this.#cluster.cut([node], this.#on(larger));
  }

  /** Ignores a request that is not the student's next one, so that a repeated message counts once. */
  request(student: string, sequence: number, action: Action): void {
    const seat = this.#seatOf(student);
    if (seat === undefined || seat.isBusy || sequence !== seat.sequence + 1) return;
    seat.sequence = sequence;
    seat.result = undefined;
    const refuse = (why: string): void => void (seat.result = { words: `${why} Nothing was done.`, isFailure: true });
    if (this.isStopped) refuse("Your teacher has stopped the class.");
    else if (action.do !== "sit") this.#clients.perform(seat, action);
    else if (this.#phase === "cut") refuse("You cannot change sides while the room is cut.");
    else this.#sit(seat, action.side);
  }

  /** Discards the students' choices. Neighbours on the ring get different sides, so both sides have an owner. */
  splitEvenly(): void {
    if (this.#phase === "cut") return;
    for (const [i, { node }] of this.#cluster.holdings().entries())
      Object.assign(this.#seats.get(node)!, { side: SIDES[i % 2], hasChosenSide: false });
  }

  /** Does nothing if a side is empty. */
  cut(): void {
    const [left, right] = [this.#on("left"), this.#on("right")];
    if (this.#phase === "cut" || left.length === 0 || right.length === 0) return;
    this.#cluster.cut(left, right);
    this.#phase = "cut";
    this.#writes = { left: 0, right: 0 };
  }

  heal(): void {
    if (this.#phase !== "cut") return;
    this.#cluster.heal();
    this.#phase = "healed";
  }

  pass(ms: Millis): void {
    this.#cluster.pass(ms);
  }

  board(): Board {
    const nameAt = (node: string | undefined) => (node === undefined ? undefined : this.#nameAt(node));
    const sideOf = (side: Side) => ({ size: this.#on(side).length, writes: this.#writes[side] });
    return {
      phase: this.#phase,
      quorum: this.quorum,
      nodes: this.#cluster.holdings().map(({ node, isOwner, versions, hintsFor }) => {
        const { student, side } = this.#seats.get(node)!;
        const held = { versions: this.#named(versions), hintsFor: hintsFor.map((owner) => this.#nameAt(owner)) };
        return { node, student, name: this.#nameOf(student), side, isOwner, ...held };
      }),
      hops: this.#cluster.hops,
      sides: { left: sideOf("left"), right: sideOf("right") },
      news: this.#news.map(({ id, node, words }) => ({ id, name: this.#nameAt(node), words })),
      hasConflict: this.#cluster.siblings().length > 1,
      finder: nameAt(this.#finder),
      cart: this.#named(this.#cart),
      merger: nameAt(this.#merge?.by),
    };
  }

  /** What a student's page shows; undefined if the student has no node. `board` must be the current one. */
  viewOf(student: string, { phase, quorum, nodes, sides }: Board): OwnNode | undefined {
    const own = nodes.find((node) => node.student === student);
    if (own === undefined) return undefined;
    const { sequence, isBusy, side, cart, result } = this.#seats.get(own.node)!;
    const held = { isOwner: own.isOwner, holds: own.versions.map(({ number }) => number), hintsFor: own.hintsFor };
    const sideSize = sides[side].size;
    return { sequence, isBusy, phase, side, sideSize, quorum, ...held, cart: cart && this.#named(cart), result };
  }

  #addSeat(student: string, side: Side): string {
    const node = `n${this.#seats.size}`;
    this.#seats.set(node, { node, student, side, hasChosenSide: false, sequence: 0, isBusy: false, context: "none" });
    return node;
  }

  /** Keeps the sides even as far as possible, by moving a student who has not chosen. */
  #sit(seat: Seat, side: Side): void {
    seat.side = side;
    seat.hasChosenSide = true;
    seat.result = { words: `You are on the ${side} side. Tap a book to add or remove it.`, isFailure: false };
    const [smaller, larger] = this.#sidesBySize();
    const spare = [...this.#seats.values()].find((each) => each.side === larger && !each.hasChosenSide);
    if (spare !== undefined && this.#on(larger).length > this.#on(smaller).length + 1) spare.side = smaller;
  }

  #onSiblings(node: string, siblings: readonly Version[]): void {
    // A read that overlaps the merge can still return the siblings that the merge has replaced.
    if (this.#phase === "cut" || siblings.every(({ number }) => this.#merge?.replaced.includes(number))) return;
    if (this.#phase !== "found") this.#finder = node;
    this.#phase = "found";
    this.#cart = siblings;
  }

  #onWritten(version: Version, replaced: readonly Version[]): void {
    if (version.side !== undefined) this.#writes[version.side]++;
    else if (replaced.length > 1) {
      this.#merge = { by: version.by, replaced: replaced.map(({ number }) => number) };
      if (this.#phase === "found") this.#phase = "merged";
    }
    if (version.side === undefined && this.#phase !== "found") this.#cart = [version];
  }

  #seatOf(student: string): Seat | undefined {
    return [...this.#seats.values()].find((seat) => seat.student === student);
  }

  #on(side: Side): string[] {
    return [...this.#seats.values()].filter((seat) => seat.side === side).map(({ node }) => node);
  }

  #sidesBySize(): readonly [smaller: Side, larger: Side] {
    return this.#on("left").length <= this.#on("right").length ? ["left", "right"] : ["right", "left"];
  }

  #nameAt(node: string): string {
    return this.#nameOf(this.#seats.get(node)!.student);
  }

  #named(versions: readonly Version[]): Version[] {
    return versions.map((version) => ({ ...version, by: this.#nameAt(version.by) }));
  }
}
