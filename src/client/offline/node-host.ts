/** What the cache and the outbox need of their store. `StoreHost` provides it. */

import type { Rights } from "../../core/extensions/access/rights.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Driver } from "../../host/driver/driver.ts";
import type { Clock, ReplicaView, Storage } from "../../host/driver/ports.ts";
import type { Visits } from "../../host/wire/known-visits.ts";

export interface NodeHost {
  readonly parts: () => {
    readonly node: NodeId;
    readonly light?: boolean | undefined;
    readonly reapAfterMs?: Millis | undefined;
    readonly copyBytesMax?: number | undefined;
    readonly clock: Clock;
    readonly storage: Pick<Storage, "read">;
    readonly neighbour?: (() => Promise<ReplicaView | undefined>) | undefined;
    readonly zone: string;
    readonly browserZone?: ((onKnown: () => void) => string | undefined) | undefined;
    readonly transport: {
      readonly seedState?: string | undefined;
      readonly isDialing?: boolean | undefined;
      readonly seedNode?: NodeId | undefined;
      readonly present?: readonly NodeId[];
      readonly running?: readonly NodeId[];
      readonly visits?: Visits | "unknown" | undefined;
    };
    readonly random: (length: number) => Uint8Array;
  };
  readonly driver: () => Driver;
  readonly guest: () => { readonly rights: Rights | undefined } | undefined;
  readonly handIn: () => { readonly isPending: boolean; readonly closedAt: ReadonlyMap<NodeId, Millis> } | undefined;
  readonly wall: () => Millis;
  readonly isCut: () => boolean;
  readonly isRefused: () => boolean;
  readonly isStranger: (node: NodeId) => boolean;
  readonly statusChanged: () => void;
  readonly assertOpen: () => void;
}
