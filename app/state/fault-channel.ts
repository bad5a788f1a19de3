/**
 * Tells the other tabs in this browser which links to block. Each tab's own transport drops the messages, so a network
 * partition between two groups has to be announced to every tab.
 *
 * Each cluster has its own channel. It does not reach tabs in other browsers, but blocking one end of a link is enough.
 */

import * as v from "valibot";
import { isNodeId, MEMBERS_MAX, type NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";

export type Sides = readonly [readonly NodeId[], readonly NodeId[]];

export const nodeSchema = v.custom<NodeId>((data) => typeof data === "string" && isNodeId(data));
export const sideSchema = v.pipe(v.array(nodeSchema), v.maxLength(MEMBERS_MAX), v.readonly());
const faultMessage = v.variant("kind", [
  v.object({ kind: v.literal("split"), sides: v.pipe(v.strictTuple([sideSchema, sideSchema]), v.readonly()) }),
  v.object({ kind: v.literal("heal") }),
  v.object({ kind: v.literal("cut-off-tab"), node: nodeSchema }),
  v.object({ kind: v.literal("link"), node: nodeSchema, isCut: v.boolean() }),
  v.object({ kind: v.literal("hello"), isReply: v.boolean(), node: v.optional(nodeSchema) }),
]);
type FaultMessage = v.InferOutput<typeof faultMessage>;
export type Fault = Exclude<FaultMessage, { kind: "hello" }>;

export interface FaultListener {
  fault(fault: Fault): void;
  /** Another tab of this browser has the cluster open. Its node is undefined until its store has opened. */
  met(node: NodeId | undefined): void;
}

export class FaultChannel {
  readonly #channel: BroadcastChannel;
  #node: NodeId | undefined;

  constructor(cluster: string, listener: FaultListener) {
    this.#channel = new BroadcastChannel(`tabring-faults-${cluster}`);
    this.#channel.onmessage = ({ data }: MessageEvent<unknown>) => {
      const message = parseFaultMessage(data);
      if (message === undefined) return;
      if (message.kind !== "hello") return listener.fault(message);
      listener.met(message.node);
      if (!message.isReply) this.#sendHello(true);
    };
    this.#sendHello(false);
  }

  /** Tells the other tabs which node this tab runs. */
  introduce(node: NodeId): void {
    if (node === this.#node) return;
    this.#node = node;
    this.#sendHello(true);
  }

  send(fault: Fault): void {
    this.#channel.postMessage(fault);
  }

  close(): void {
    this.#channel.close();
  }

  #sendHello(isReply: boolean): void {
    this.#channel.postMessage({ kind: "hello", isReply, node: this.#node } satisfies FaultMessage);
  }
}

/** Parses a message from another tab; undefined if this page does not recognize it. */
export function parseFaultMessage(data: unknown): FaultMessage | undefined {
  return v.is(faultMessage, data) ? data : undefined;
}
