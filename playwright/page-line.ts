/**
 * The part of a slow line that runs in each page. It holds the messages of a WebSocket or a data channel until the test
 * process says that they have crossed the device's line; see `device-line.ts`.
 *
 * `slowDown` is sent to the page as text, so it must not refer to anything outside its own body.
 */

import type { Direction } from "./device-line.ts";

export interface PageLine {
  /** While false, messages pass at once, unless earlier ones are still held. */
  isSlow(): boolean;
  /** Resolves with false if the line has dropped the message. */
  carry(direction: Direction, bytes: number): Promise<boolean>;
}

/** Must be called before the store adds its listeners. Returns a function that closes the connection abruptly. */
export function slowDown(connection: WebSocket | RTCDataChannel, line: PageLine): () => void {
  const send = connection.send.bind(connection) as (data: unknown) => void;
  const close = connection.close.bind(connection) as (...given: unknown[]) => void;
  const held = { sent: 0, received: 0 };
  const last = { sent: Promise.resolve(), received: Promise.resolve() };
  let isCut = false;
  const cut = (): void => {
    isCut = true;
    close();
  };

  const isOpen = (): boolean => connection.readyState === WebSocket.OPEN || connection.readyState === "open";
  const mustHold = (direction: Direction): boolean => !isCut && (held[direction] > 0 || line.isSlow());
  const hold = (direction: Direction, data: unknown, pass: () => void): void => {
    held[direction]++;
    // The call fails only while the page is closing.
    const crossed = line.carry(direction, new Blob([(data ?? "") as BlobPart]).size).catch(() => true);
    last[direction] = Promise.all([last[direction], crossed])
      .then(([, hasCrossed]) => {
        held[direction]--;
        // A reliable connection cannot continue after a gap.
        if (!hasCrossed) cut();
        pass();
      })
      .catch(reportError);
  };

  connection.send = (data: unknown) => {
    if (!isOpen() || !mustHold("sent")) return send(data);
    // The caller may reuse its buffer.
    const copy = data instanceof Uint8Array ? new Uint8Array(data) : structuredClone(data);
    hold("sent", copy, () => void (isOpen() && send(copy)));
  };
  // A close follows the messages before it in both directions, such as a goodbye or the reason for a refusal.
  connection.close = (...given: unknown[]) =>
    held.sent > 0 ? hold("sent", "", () => close(...given)) : close(...given);
  connection.addEventListener("close", (event) => {
    if (!event.isTrusted || isCut || held.received === 0) return;
    event.stopImmediatePropagation();
    const copy = event instanceof CloseEvent ? new CloseEvent("close", event) : new Event("close");
    hold("received", "", () => void connection.dispatchEvent(copy));
  });
  connection.addEventListener("message", (event) => {
    if (!event.isTrusted || !mustHold("received")) return;
    event.stopImmediatePropagation();
    const { data } = event as MessageEvent<unknown>;
    hold("received", data, () => void (isCut || connection.dispatchEvent(new MessageEvent("message", { data }))));
  });

  return cut;
}
