/**
 * The network of the page `#/try`: the in-memory transport between three nodes, with links that can be cut. Messages
 * that carry a write which the receiver lacks take TRAVEL_MS, so that the visitor can watch them. All others arrive at
 * once.
 */

import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../src/core/dynamo/protocol/message.ts";
import { type DvvSet, descends } from "../../src/core/dynamo/replica/dvvset.ts";
import { MemoryHub, MemoryTransport, type MemoryTransportOptions } from "../../src/host/driver/memory-transport.ts";
import type { Clock } from "../../src/host/driver/ports.ts";
import type { StoreTransport } from "../../src/client/store/parts.ts";
import { decodeMessage } from "../../src/host/wire/codec.ts";

export const NODES = ["A", "B", "C"] as const;
export type NodeName = (typeof NODES)[number];

export const LINKS = ["AB", "BC", "AC"] as const;
export type Link = (typeof LINKS)[number];

export const TRAVEL_MS = 700;

/** A record on its way from one node to another. */
export interface Flight {
  readonly id: number;
  readonly from: NodeName;
  readonly to: NodeName;
}

export const idOf = (node: NodeName): NodeId => node.toLowerCase().repeat(32) as NodeId;
/** Accepts a node id, or an actor, which starts with the id of its node. */
export const nameOf = (id: string): NodeName => id.charAt(0).toUpperCase() as NodeName;
export const endsOf = (link: Link) => [link[0], link[1]] as [NodeName, NodeName];
export const linksOf = (node: NodeName): Link[] => LINKS.filter((link) => link.includes(node));
export const isCutOff = (node: NodeName, cuts: readonly Link[]): boolean =>
  linksOf(node).every((link) => cuts.includes(link));
const linkBetween = (a: NodeName, b: NodeName): Link => (a < b ? a + b : b + a) as Link;

/** The groups of nodes that can exchange writes, directly or through the third node. The largest group comes first. */
export function sidesOf(cuts: readonly Link[]): NodeName[][] {
  const alone = NODES.filter((node) => isCutOff(node, cuts));
  const together = NODES.filter((node) => !alone.includes(node));
  return [together, ...alone.map((node) => [node])].filter((side) => side.length > 0);
}

function recordsIn(message: Message): DvvSet[] {
  if (message.kind === "routed") return recordsIn(message.message);
  if (message.kind === "fetch-reply") return message.records.map(({ set }) => set);
  return "set" in message && message.set !== undefined ? [message.set] : [];
}

export class Network {
  cuts: readonly Link[] = [];
  flights: readonly Flight[] = [];
  readonly #hub = new MemoryHub();
  readonly #clock: Clock;
  readonly #recordAt: (node: NodeName) => DvvSet;
  readonly #onChange: () => void;
  #flightCount = 0;

  constructor(clock: Clock, recordAt: (node: NodeName) => DvvSet, onChange: () => void) {
    this.#recordAt = recordAt;
    this.#clock = clock;
    this.#onChange = onChange;
  }

  transportOf(node: NodeName, options: Omit<MemoryTransportOptions, "self" | "clock">): StoreTransport {
    const memory = new MemoryTransport(this.#hub, { ...options, self: idOf(node), clock: this.#clock });
    return {
      open: (handlers) => memory.open(handlers),
      close: () => memory.close(),
      connect: (peer) => {
        if (!this.cuts.includes(linkBetween(node, nameOf(peer)))) memory.connect(peer);
      },
      disconnect: (peer) => memory.disconnect(peer),
      send: (peer, bytes, lane) => {
        const deliver = (): void => memory.send(peer, bytes, lane);
        const isNew = ({ clock }: DvvSet): boolean => !descends(this.#recordAt(nameOf(peer)).clock, clock);
        if (recordsIn(decodeMessage(bytes).message).some(isNew)) this.#fly(node, nameOf(peer), deliver);
        else deliver();
      },
      // The page cuts links with `setCuts`, and there is no server.
      setCut: () => undefined,
      setServerCut: () => undefined,
      seedState: "none",
    };
  }

  /** Closes these links, which loses the records that are travelling on them, and opens all other links. */
  setCuts(cuts: readonly Link[]): void {
    this.cuts = cuts;
    this.flights = this.flights.filter(({ from, to }) => !cuts.includes(linkBetween(from, to)));
    for (const link of LINKS) {
      const [a, b] = endsOf(link).map(idOf) as [NodeId, NodeId];
      if (cuts.includes(link)) this.#hub.transports.get(a)?.disconnect(b);
      else this.#hub.transports.get(a)?.connect(b);
    }
    this.#onChange();
  }

  #fly(from: NodeName, to: NodeName, deliver: () => void): void {
    if (this.cuts.includes(linkBetween(from, to))) return;
    const flight = { id: this.#flightCount++, from, to };
    this.flights = [...this.flights, flight];
    this.#onChange();
    this.#clock.after(TRAVEL_MS, () => {
      if (!this.flights.includes(flight)) return;
      this.flights = this.flights.filter((other) => other !== flight);
      deliver();
      this.#onChange();
    });
  }
}
