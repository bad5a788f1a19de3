/**
 * Tells the other tabs in this browser which links to block. Each tab's own transport drops the messages, so a network
 * partition between two groups has to be announced to every tab.
 *
 * A tab that is cut off also announces that here, so that the other tabs can tell it from a tab that was closed.
 *
 * Each cluster has its own channel. It does not reach tabs in other browsers, but blocking one end of a link is enough.
 */

import * as v from "valibot";
import { isNodeId, MEMBERS_MAX, type NodeId } from "../../src/core/protocol/identifiers.ts";

export type Sides = readonly [readonly NodeId[], readonly NodeId[]];

const node = v.custom<NodeId>((data) => typeof data === "string" && isNodeId(data));
const side = v.pipe(v.array(node), v.maxLength(MEMBERS_MAX), v.readonly());
const faultMessage = v.variant("kind", [
  v.object({ kind: v.literal("split"), sides: v.pipe(v.strictTuple([side, side]), v.readonly()) }),
  v.object({ kind: v.literal("heal") }),
  v.object({ kind: v.literal("node"), node, isCut: v.boolean() }),
  v.object({ kind: v.literal("cut-off"), node, isCutOff: v.boolean() }),
  v.object({ kind: v.literal("hello"), isReply: v.boolean() }),
]);
type FaultMessage = v.InferOutput<typeof faultMessage>;

export interface FaultListener {
  split(sides: Sides): void;
  heal(): void;
  node?(node: NodeId, isCut: boolean): void;
  /** Another tab of this browser has the cluster open. */
  met?(): void;
  cutOff?(node: NodeId, isCutOff: boolean): void;
}

export class FaultChannel {
  readonly #channel: BroadcastChannel;
  /** This tab's node, while it is cut off. */
  #cutOff: NodeId | undefined;

  constructor(cluster: string, listener: FaultListener) {
    this.#channel = new BroadcastChannel(`tabring-faults-${cluster}`);
    this.#channel.onmessage = ({ data }: MessageEvent<unknown>) => {
      const message = parseFaultMessage(data);
      if (message?.kind === "split") listener.split(message.sides);
      if (message?.kind === "heal") listener.heal();
      if (message?.kind === "node") listener.node?.(message.node, message.isCut);
      if (message?.kind === "cut-off") listener.cutOff?.(message.node, message.isCutOff);
      if (message?.kind === "hello") listener.met?.();
      if (message?.kind === "hello" && !message.isReply) {
        this.#channel.postMessage({ kind: "hello", isReply: true } satisfies FaultMessage);
        this.#sendCutOff(true);
      }
    };
    this.#channel.postMessage({ kind: "hello", isReply: false } satisfies FaultMessage);
  }

  /** Announces that this tab's node is cut off or, with undefined, that it no longer is. */
  setCutOff(self: NodeId | undefined): void {
    if (self === this.#cutOff) return;
    this.#sendCutOff(false);
    this.#cutOff = self;
    this.#sendCutOff(true);
  }

  split(sides: Sides): void {
    this.#channel.postMessage({ kind: "split", sides } satisfies FaultMessage);
  }

  setNode(target: NodeId, isCut: boolean): void {
    this.#channel.postMessage({ kind: "node", node: target, isCut } satisfies FaultMessage);
  }

  heal(): void {
    this.#channel.postMessage({ kind: "heal" } satisfies FaultMessage);
  }

  close(): void {
    this.setCutOff(undefined);
    this.#channel.close();
  }

  #sendCutOff(isCutOff: boolean): void {
    if (this.#cutOff !== undefined)
      this.#channel.postMessage({ kind: "cut-off", node: this.#cutOff, isCutOff } satisfies FaultMessage);
  }
}

/** Parses a message from another tab; undefined if this page does not recognize it. */
export function parseFaultMessage(data: unknown): FaultMessage | undefined {
  return v.is(faultMessage, data) ? data : undefined;
}
