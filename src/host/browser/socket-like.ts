/** The WebSocket of a browser, or that of `ws` in Node. */

/** The part that Tabring uses. */
export interface SocketLike {
  binaryType: string;
  readonly bufferedAmount: number;
  send(data: string | Uint8Array<ArrayBuffer>): void;
  close(): void;
  addEventListener(type: "open" | "close" | "error", listener: () => void): void;
  addEventListener(type: "message", listener: (event: { readonly data: unknown }) => void): void;
}
export type SocketConstructor = new (address: string) => SocketLike;
