/** A bare signaling client for tests. */

import { randomBytes } from "node:crypto";
import { expect } from "vitest";
import { WebSocket } from "ws";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { joinMessage } from "../../src/host/wire/join-ticket.ts";
import { decodeRelay, parseServerMessage, type ServerMessage } from "../../src/host/wire/signaling.ts";

interface Server {
  readonly signalAddress: string;
}

interface Ticket {
  readonly key: string;
  readonly secret?: Uint8Array;
}

/** A client that returns messages in order, and waits if none has arrived. */
export class Client {
  readonly socket: WebSocket;
  readonly #came: (
    | ServerMessage
    | { type: "relay"; from: NodeId; bytes: number[] }
    | { type: "closed"; code: number }
  )[] = [];
  /** The messages about visits, which `next` leaves out. */
  readonly visits: (ServerMessage & { type: "visits" })[] = [];
  #wake: () => void = () => {};

  private constructor(socket: WebSocket) {
    this.socket = socket;
    socket.binaryType = "nodebuffer";
    socket.on("message", (data: Buffer, isBinary) => {
      const message = isBinary ? undefined : parseServerMessage(data.toString());
      if (message?.type === "visits") this.visits.push(message);
      else if (message !== undefined) this.#came.push(message);
      else {
        const { node, bytes } = decodeRelay(data);
        this.#came.push({ type: "relay", from: node, bytes: [...bytes] });
      }
      this.#wake();
    });
    socket.on("close", (code) => {
      this.#came.push({ type: "closed", code });
      this.#wake();
    });
    socket.on("error", () => {});
  }

  static async open(server: Server): Promise<Client> {
    const client = new Client(new WebSocket(server.signalAddress));
    await new Promise((resolve, reject) => client.socket.once("open", resolve).once("error", reject));
    return client;
  }

  static async joining(server: Server, node: NodeId, cluster = "shop", ticket?: Ticket): Promise<Client> {
    const client = await Client.open(server);
    client.join(node, cluster, ticket);
    return client;
  }

  static async joined(server: Server, node: NodeId, cluster = "shop", ticket?: Ticket): Promise<Client> {
    const client = await Client.joining(server, node, cluster, ticket);
    expect(await client.next()).toMatchObject({ type: "joined", node });
    return client;
  }

  /** The default ticket has a key of its own, and proves nothing. */
  join(node: NodeId, cluster = "shop", { key, secret }: Ticket = { key: randomBytes(16).toString("hex") }): void {
    this.say(joinMessage(cluster, node, key, secret));
  }

  say(message: unknown): void {
    this.socket.send(JSON.stringify(message));
  }

  /** Makes a round trip, and returns "present" or else why the server has ended the connection. */
  async standing(): Promise<string> {
    this.say({ type: "signal", to: "d".repeat(32), session: "standing", payload: "" });
    for (;;) {
      const message = (await this.next()) as ServerMessage | { type: "closed" };
      if (message.type === "undeliverable" && message.session === "standing") return "present";
      if (message.type === "error") return message.code;
      if (message.type === "closed") return "closed";
    }
  }

  async next(): Promise<unknown> {
    while (this.#came.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.#came.shift();
  }
}
