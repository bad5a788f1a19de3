/**
 * Loads simple-peer. The link code cannot do this itself, because a lazy chunk must not import anything. Builds replace
 * the prebuilt bundle with a smaller one; see `tool/package/slim-simple-peer.ts`.
 */

import { onDemand } from "../driver/on-demand.ts";

const simplePeer = onDemand("WebRTC", () => import("simple-peer/simplepeer.min.js"));
const connectionCode = onDemand("WebRTC", () => import("./simple-peer-connection.ts"));

export const loadWebRtc = () => Promise.all([simplePeer(), connectionCode()]);

export function preloadWebRtc(): void {
  // Ignore a failure here. The first connection retries the load and reports the error.
  if (typeof RTCPeerConnection === "function") loadWebRtc().catch(() => {});
}
