/** What the cache and the outbox need of their store. `StoreHost` provides it. */

import type { Rights } from "../../core/extensions/access/rights.ts";
import type { Heard } from "../../core/dynamo/membership/cluster-state.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk } from "../../host/driver/device-disk.ts";
import type { Driver } from "../../host/driver/driver.ts";
import type { HandIn } from "../../host/driver/hand-in.ts";
import type { Clock, ReplicaView, Storage } from "../../host/driver/ports.ts";
import type { Visits } from "../../host/wire/known-visits.ts";

/** What the server's mailbox means for reads and updates; see `store/store-mailbox.ts`. */
export interface MailboxContact {
  /** The page is fetching what other devices have deposited. */
  readonly isReading: boolean;
  /** It has done so, and gets further deposits as they are made. */
  readonly isRead: boolean;
  /** The mailbox has all that this member's replica has. */
  readonly isDeposited: boolean;
  /** Devices that this one has never heard of may have joined and written. */
  readonly mayHaveNews: boolean;
  /** The members that have opened the mailbox at these times, and may have writes that it lacks. */
  readonly unsettled: readonly { readonly node: NodeId; readonly at: Millis }[];
  /** Up to when this node has had the writes of absent members from the mailbox. */
  heard(visits: Visits): Heard[];
}

export interface NodeHost {
  readonly parts: () => {
    readonly node: NodeId;
    readonly light?: boolean | undefined;
    readonly reapAfterMs?: Millis | undefined;
    readonly copyBytesMax?: number | undefined;
    readonly clock: Clock;
    readonly storage: Pick<Storage, "read">;
    readonly device?: Pick<DeviceDisk, "handover"> | undefined;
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
  readonly handIn: () => Pick<HandIn, "isPending" | "closedAt" | "hasWritesOf"> | undefined;
  readonly mailbox: () => MailboxContact;
  readonly wall: () => Millis;
  readonly isCut: () => boolean;
  readonly isRefused: () => boolean;
  readonly isStranger: (node: NodeId) => boolean;
  readonly statusChanged: () => void;
  readonly assertOpen: () => void;
}
