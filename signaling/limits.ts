/** The limits of the signaling server. `src/server/connection-limits.ts` scales them to a server's options. */

import { type RoomLimits, defaultRoomLimits } from "./rooms/admission.ts";

export interface SignalingLimits extends RoomLimits {
  /** The maximum number of WebSockets that are in no room. A further one evicts the oldest. */
  readonly outsideMax: number;
  /** How long a join waits for its ticket, and for the holder of its id to answer a ping. */
  readonly claimWithinMs: number;
  /** How long the peer has to complete the WebSocket closing handshake. */
  readonly closeWithinMs: number;
  readonly joinWithinMs: number;
  /** The time between the pings of a silent socket. The first one follows 1.7 times as much silence. */
  readonly pingMs: number;
  /** After this many unanswered pings the socket is closed. */
  readonly pingsUnansweredMax: number;
  readonly bufferedBytesMax: number;
  readonly strikesMax: number;
  readonly textsPerSecond: number;
  readonly textsBurst: number;
  readonly relayedBytesPerSecond: number;
  readonly relayedBytesBurst: number;
  /** A socket that would have to be paused for longer is closed. */
  readonly pauseMsMax: number;
}

export const defaultSignalingLimits: SignalingLimits = {
  ...defaultRoomLimits,
  outsideMax: 1_024,
  claimWithinMs: 2_000,
  closeWithinMs: 5_000,
  joinWithinMs: 5_000,
  pingMs: 15_000,
  pingsUnansweredMax: 2,
  bufferedBytesMax: 4 * 1_048_576,
  strikesMax: 3,
  // When a whole classroom dials one tab simultaneously, the tab sends up to 20 signals for each of its 64 links.
  textsPerSecond: 100,
  textsBurst: 1_280,
  relayedBytesPerSecond: 8 * 1_048_576,
  relayedBytesBurst: 16 * 1_048_576,
  pauseMsMax: 10_000,
};

export const FRAME_BYTES_MAX = 131_072;
