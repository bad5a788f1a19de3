import type { DynamoNode } from "../dynamo-node.ts";
import type { LightClient } from "../light-client.ts";
import type { Effect } from "../protocol/effect.ts";
import type { NodeEvent } from "../protocol/event.ts";
import type { NodeId } from "../dynamo/protocol/identifiers.ts";
import type { Message } from "../dynamo/protocol/message.ts";

/** Runs one member or light client, and records what it sends to its peers. */
export class Bench {
  readonly node: DynamoNode | LightClient;
  readonly said: (Effect & { kind: "send" })[] = [];
  readonly effects: Effect[] = [];
  #at = 0;

  constructor(node: DynamoNode | LightClient) {
    this.node = node;
    this.step({ kind: "started" });
  }

  step(event: DistributedOmit<NodeEvent, "at">): void {
    for (const effect of this.node.step({ ...event, at: (this.#at += 1) })) {
      this.effects.push(effect);
      if (effect.kind === "send") this.said.push(effect);
      // An empty disk that never fails.
      if (effect.kind === "store") this.step({ kind: "stored", ticket: effect.ticket });
      if (effect.kind === "scan") this.step({ kind: "scanned", ticket: effect.ticket, entries: [], done: true });
      if (effect.kind === "load-leaves") this.step({ kind: "leaves-loaded", ticket: effect.ticket, leaves: [] });
      if (effect.kind === "load")
        this.step({ kind: "loaded", ticket: effect.ticket, records: effect.reads.map(() => undefined) });
    }
  }

  greet(peer: NodeId): void {
    this.step({ kind: "peer-connected", peer });
    this.hear(peer, { kind: "ping", sequence: 1, epoch: 5 });
  }

  hear(from: NodeId, message: Message): void {
    const greeting = this.said.find(({ to, message: { kind } }) => to === from && kind === "ping")?.message;
    this.step({
      kind: "message-received",
      from,
      epoch: greeting?.kind === "ping" ? greeting.epoch : 0,
      message,
    });
  }

  notes(): unknown[] {
    return this.effects.flatMap((effect) => (effect.kind === "note" ? [effect.note] : []));
  }
}

type DistributedOmit<Union, Field extends PropertyKey> = Union extends unknown ? Omit<Union, Field> : never;
