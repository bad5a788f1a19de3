/**
 * A client that speaks the protocol but is not a tab. It joins a room on the server through a plain WebSocket, and
 * opens a relayed link to a node in that room. Tests use it to send input that a correct node never sends.
 */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { WebSocket } from "ws";
import type { TabringError } from "../../src/base/errors.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { FRAME_BYTES_MIN } from "../../src/host/wire/frame.ts";
import { Link } from "../../src/host/wire/link.ts";
import { decodeRelayPayload, encodeRelayPayload, wrapNodeMessage } from "../../src/host/wire/link-payload.ts";
import { decodeRelay, encodeRelay, parseServerMessage, type ServerMessage } from "../../src/host/wire/signaling.ts";
import { waitUntil } from "./tabs.ts";
import { joinMessage } from "../../src/host/wire/join-ticket.ts";

/** A WebSocket to the server's signaling address. */
export class Stranger {
  /** The node with the lower id initiates a link, so this id is almost certainly lower than any tab's. */
  readonly node = `00000000${randomBytes(12).toString("hex")}` as NodeId;
  /** All text messages from the server. */
  readonly heard: ServerMessage[] = [];
  readonly #socket: WebSocket;
  readonly #links = new Map<NodeId, StrangerLink>();
  #sessions = 0;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.on("message", (data: Buffer, isBinary: boolean) => {
      if (!isBinary) this.heard.push(parseServerMessage(data.toString()));
      else {
        const { node, bytes } = decodeRelay(new Uint8Array(data));
        this.#links.get(node)?.onPayload(bytes);
      }
    });
  }

  static async connect(port: number): Promise<Stranger> {
    const socket = new WebSocket(`ws://localhost:${port}/signal`);
    const stranger = new Stranger(socket);
    await once(socket, "open");
    return stranger;
  }

  get closed(): boolean {
    return this.#socket.readyState === WebSocket.CLOSED;
  }

  say(text: string | Uint8Array): void {
    this.#socket.send(text);
  }

  /** Waits for a message of this type from the server. */
  async hear<Type extends ServerMessage["type"]>(type: Type): Promise<Extract<ServerMessage, { type: Type }>> {
    const found = () => this.heard.find((message) => message.type === type);
    await waitUntil(() => found() !== undefined, { what: `the server says ${type}` });
    return found() as Extract<ServerMessage, { type: Type }>;
  }

  /** Enters the room as a node. */
  async join(cluster: string): Promise<Extract<ServerMessage, { type: "joined" }>> {
    this.say(JSON.stringify(joinMessage(cluster, this.node, "0".repeat(32))));
    return this.hear("joined");
  }

  /** Opens a relayed link to a node in the room. The node may accept or refuse the {@link StrangerLink}. */
  dial(options: { to: NodeId; cluster: string; secret: string; protocol?: number }): StrangerLink {
    const session = ++this.#sessions;
    const link = new StrangerLink({ ...options, self: this.node }, (kind, frame) =>
      this.say(encodeRelay(options.to, encodeRelayPayload({ kind, session, frame }))),
    );
    this.#links.set(options.to, link);
    link.start();
    return link;
  }

  close(): void {
    this.#socket.terminate();
  }
}

/** A stranger's relayed link. It performs the handshake, and can then send both valid and invalid messages. */
export class StrangerLink {
  /** Why the link closed, or undefined if it has not closed. */
  ended: { readonly reason: string; readonly error: TabringError | undefined } | undefined;
  readonly #link: Link;
  readonly #put: (kind: "open" | "frame", frame: Uint8Array) => void;
  #opened = false;

  constructor(
    options: { self: NodeId; to: NodeId; cluster: string; secret: string; protocol?: number },
    put: (kind: "open" | "frame", frame: Uint8Array) => void,
  ) {
    this.#put = put;
    this.#link = new Link({
      self: options.self,
      peer: options.to,
      cluster: options.cluster,
      secret: new Uint8Array(Buffer.from(options.secret, "base64url")),
      role: "initiator",
      nonce: new Uint8Array(randomBytes(32)),
      binding: undefined,
      // Small, so that an oversized frame still fits into a relay envelope.
      frameBytesMax: FRAME_BYTES_MIN,
      now: performance.now(),
      ...(options.protocol === undefined ? {} : { protocol: options.protocol }),
    });
  }

  get up(): boolean {
    return this.#link.state === "up";
  }

  start(): void {
    this.#flush();
  }

  onPayload(payload: Uint8Array): void {
    const { kind, frame } = decodeRelayPayload(payload);
    if (kind === "closed") this.ended ??= { reason: "closed by the other side", error: undefined };
    if (kind !== "frame") return;
    for (const event of this.#link.receive(frame, performance.now()))
      if (event.kind === "closed") this.ended ??= { reason: event.reason, error: event.error };
    this.#flush();
  }

  /** Sends these bytes as a node message inside a valid frame. */
  sendMessage(bytes: Uint8Array): void {
    this.#link.send(wrapNodeMessage(bytes), "foreground");
    this.#flush();
  }

  /** Sends these bytes as a raw frame. */
  sendFrame(frame: Uint8Array): void {
    this.#put("frame", frame);
  }

  #flush(): void {
    for (const frame of this.#link.poll(performance.now(), 0)) {
      this.#put(this.#opened ? "frame" : "open", frame);
      this.#opened = true;
    }
  }
}
