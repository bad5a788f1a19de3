/** Type declarations for modules that do not ship their own. */

declare module "virtual:page-snippets" {
  /** The snippets of all documentation pages, in order. See `tool/docs/page-snippets.ts`. */
  export const snippets: readonly {
    readonly page: string;
    readonly line: number;
    /** Runs the code block, and resolves with the variables that it declares. */
    readonly run: () => Promise<Readonly<Record<string, unknown>>>;
  }[];
}

declare module "simple-peer/simplepeer.min.js" {
  /** The part of simple-peer's prebuilt browser bundle that is used here. */
  export default class SimplePeer {
    constructor(options: {
      readonly initiator: boolean;
      readonly trickle: boolean;
      readonly objectMode: boolean;
      readonly config: RTCConfiguration;
      readonly channelName: string;
      readonly channelConfig: RTCDataChannelInit;
      /** The constructors that simple-peer uses instead of the page's globals. */
      readonly wrtc: {
        readonly RTCPeerConnection: typeof RTCPeerConnection;
        readonly RTCSessionDescription: typeof RTCSessionDescription;
        readonly RTCIceCandidate: typeof RTCIceCandidate;
      };
    });
    readonly _closingInterval: number | undefined;
    /** Throws after `destroy`. */
    signal(data: unknown): void;
    /** Throws after `destroy`, and rethrows any error from the data channel. */
    send(data: Uint8Array): void;
    destroy(): void;
    on(event: "signal", listener: (data: unknown) => void): this;
    on(event: "error", listener: (error: Error & { readonly code?: string }) => void): this;
    on(event: "close", listener: () => void): this;
    /** Discards the data that simple-peer's stream interface receives. */
    resume(): this;
  }
}

/** For Oxlint, which cannot read components. `svelte-check` uses their real types. */
declare module "*.svelte" {
  import type { Component } from "svelte";
  const component: Component<Record<string, unknown>>;
  export default component;
}
