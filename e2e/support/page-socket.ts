/** A WebSocket for a page's code that runs in Node. Unlike Node's own, it lets a test drop its events. */

import { WebSocket } from "ws";

export class PageSocket extends WebSocket {
  /** A store that adopts a socket repeats its "open" event (`src/host/browser/early-sockets.ts`). */
  dispatchEvent({ type }: Event): boolean {
    return this.emit(type);
  }
}
