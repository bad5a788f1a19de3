/** Sends arbitrary messages over a guest's links, past the guest's own node. */

import { utf8Encode } from "../../base/bytes.ts";
import type { Prng } from "../../base/prng.ts";
import { isGuestId, operationPrefix, personIn } from "../../core/dynamo/protocol/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Actor, Epoch, Key, NodeId, OperationId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { CoordinatePut, Message } from "../../core/dynamo/protocol/message.ts";
import { type DvvSet, EMPTY, sync } from "../../core/dynamo/replica/dvvset.ts";
import { decodeMessage, encodeMessage } from "../../host/wire/codec.ts";
import { setsOnDisk } from "../checkers/put-copies.ts";
import type { Simulator } from "../world/simulator.ts";

export class RawLinks {
  readonly #world: Simulator;
  /** The epoch that each member last announced to each guest. */
  readonly #epochs = new Map<string, Epoch>();
  /** Forged requests have ids far above those of the guest's own node. */
  #requests = 2 ** 40;

  constructor(world: Simulator) {
    this.#world = world;
  }

  onStep(node: NodeId, effects: readonly Effect[]): void {
    for (const effect of effects)
      if (
        effect.kind === "send" &&
        isGuestId(effect.to) &&
        (effect.message.kind === "ping" || effect.message.kind === "pong")
      )
        this.#epochs.set(node + effect.to, effect.message.epoch);
  }

  epochOf(member: NodeId, guest: NodeId): Epoch {
    return this.#epochs.get(member + guest) ?? 0;
  }

  nextRequest(): RequestId {
    return ++this.#requests;
  }

  /** The message passes through the codec, which throws if no real link could carry it. */
  send(guest: NodeId, member: NodeId, forged: Message): void {
    const { epoch, message } = decodeMessage(encodeMessage(forged, this.epochOf(member, guest)));
    this.#world.network.send(guest, member, epoch, "foreground", message);
  }

  /** A put without a context and without false claims. */
  putOf(guest: NodeId, key: Key, value: string | null, prng: Prng): CoordinatePut {
    const write = {
      value: value === null ? null : utf8Encode(value),
      context: [],
      operation: (operationPrefix(personIn(guest)!) + prng.hex(8)) as OperationId,
      actor: (guest + prng.hex(8)) as Actor,
      at: this.#world.wallAt(guest),
      w: undefined,
    };
    return { kind: "coordinate-put", request: this.nextRequest(), ring: 0, ttlMs: 5_000, key, write, hops: 0 };
  }

  /** What all disks together hold of the key. No guarantee may rely on a guest's ignorance. */
  recordOf(key: Key): DvvSet {
    return this.#world.nodes.flatMap((node) => setsOnDisk(this.#world.diskOf(node), key)).reduce(sync, EMPTY);
  }
}
