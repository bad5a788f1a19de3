/** A WebRTC connection that first loads its code, which a client of a server never needs. If that fails, it closes. */

import type { IceServers, RtcConnection, RtcHandlers } from "./rtc-connection.ts";
import type { RtcSignal } from "./signal-payload.ts";
import { loadWebRtc } from "./simple-peer.ts";

const EARLY_SIGNALS_MAX = 64;

/** An `RtcFactory`. Without ICE servers there are only host candidates, which is enough within one network. */
export function connectWithSimplePeer(
  initiator: boolean,
  handlers: RtcHandlers,
  iceServers: IceServers = [],
): RtcConnection {
  if (typeof RTCPeerConnection !== "function") throw new TypeError("This browser does not support WebRTC.");
  let real: RtcConnection | undefined;
  let isEnded = false;
  const early: RtcSignal[] = [];
  loadWebRtc()
    .then(([{ default: Peer }, { SimplePeerConnection }]) => {
      if (isEnded) return;
      real = new SimplePeerConnection(Peer, initiator, handlers, iceServers);
      for (const signal of early.splice(0)) real.signal(signal);
    })
    .catch(() => {
      if (!isEnded) handlers.closed("WebRTC could not be started");
    });
  return {
    signal(data) {
      if (real !== undefined) real.signal(data);
      else if (early.length < EARLY_SIGNALS_MAX) early.push(data);
    },
    send: (frame) => real?.send(frame),
    get bufferedBytes() {
      return real?.bufferedBytes ?? 0;
    },
    close() {
      isEnded = true;
      real?.close();
    },
    destroy() {
      isEnded = true;
      real?.destroy();
    },
  };
}
