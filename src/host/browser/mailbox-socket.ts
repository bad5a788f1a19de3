/** The WebSocket to a server's mailbox. It is apart from signaling, so that a large deposit delays no signal. */

import type { DialMailbox } from "../driver/ports.ts";
import type { SocketConstructor } from "./socket-like.ts";

export function mailboxAt(signalAddress: string, Socket: SocketConstructor): DialMailbox {
  const address = new URL(signalAddress);
  address.searchParams.set("mailbox", "1");
  return (receive) => {
    const socket = new Socket(address.href);
    let waiting: Uint8Array<ArrayBuffer>[] | undefined = [];
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () => {
      for (const message of waiting ?? []) socket.send(message);
      waiting = undefined;
    });
    socket.addEventListener("message", ({ data }) =>
      receive(data instanceof ArrayBuffer ? new Uint8Array(data) : undefined),
    );
    socket.addEventListener("close", () => receive(undefined));
    // A failed socket also emits `close`. This listener only keeps the error from being reported as unhandled.
    socket.addEventListener("error", () => {});
    return {
      send: (message) => void (waiting?.push(message) ?? socket.send(message)),
      close: () => socket.close(),
    };
  };
}
