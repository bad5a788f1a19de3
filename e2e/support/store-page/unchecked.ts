/** Simulates a guest that has modified its page, so that tests can show that the members do the refusing. */

import { LateTransport } from "../../../src/host/browser/late-transport.ts";
import { Rights } from "../../../src/core/extensions/access/rights.ts";
import type { Epoch, NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../../src/core/dynamo/protocol/message.ts";
import { decodeMessage, encodeMessage } from "../../../src/host/wire/codec.ts";

declare global {
  interface Window {
    /** Sends any message to every member that this page has a link to. */
    sendUnchecked?: (message: Message) => void;
  }
}

export function skipChecks(): void {
  Rights.prototype.can = () => true;

  const links = new Map<NodeId, { readonly transport: LateTransport; readonly epoch: Epoch }>();
  const send = Reflect.get(LateTransport.prototype, "send");
  LateTransport.prototype.send = function (peer, bytes, lane) {
    links.set(peer, { transport: this, epoch: decodeMessage(bytes).epoch });
    send.call(this, peer, bytes, lane);
  };

  window.sendUnchecked = (message) => {
    for (const [peer, { transport, epoch }] of links)
      send.call(transport, peer, encodeMessage(message, epoch), "foreground");
  };
}
