/**
 * Accepts the WebSockets of the mailbox, and passes their messages to `host/mailbox/mailboxes.ts`. Tabs may connect
 * before the data folder is open, and then wait.
 *
 * Limits: `socketsMax` sockets, and SOCKETS_OF_ADDRESS_MAX from one address. A socket is closed if it exceeds its rate
 * of messages, if it is silent for a minute although it is pinged, or if it holds the most of MEMORY_BYTES_MAX.
 */

import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import { TabringError } from "../../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { BATCH_BYTES } from "../../host/mailbox/mailbox-messages.ts";
import { type MailboxSession, type Mailboxes, refusalOf } from "../../host/mailbox/mailboxes.ts";
import { clientAddressOf } from "./client-address.ts";

/** A school's tabs share one address. */
const SOCKETS_OF_ADDRESS_MAX = 256;
/** For messages that are still arriving, and replies that are not yet sent. */
const MEMORY_BYTES_MAX = 256 * 2 ** 20;
const MESSAGES = { perSecond: 50, burst: 1_000 };
/** Below the 30 s after which some load balancers close an idle connection. */
const PING_MS = 25_000;
const SILENT_MS_MAX = 60_000;

interface Connection {
  readonly socket: WebSocket;
  readonly address: string;
  session: MailboxSession | undefined;
  arrivingBytes: number;
  /** By the system's clock, like the visits of the signaling server. */
  heardAt: number;
  pingsUnanswered: number;
}

export class MailboxSockets {
  readonly #server = new WebSocketServer({ noServer: true, maxPayload: MESSAGE_BYTES_MAX, clientTracking: false });
  readonly #connections = new Set<Connection>();
  readonly #socketsMax: number;
  readonly #notice: (text: string) => void;
  readonly #pingTimer = setInterval(() => this.#ping(), PING_MS).unref();
  #mailboxes: Mailboxes | undefined;

  constructor(socketsMax: number, notice: (text: string) => void) {
    this.#socketsMax = socketsMax;
    this.#notice = notice;
  }

  /** Sessions with earlier mailboxes end without a trace. */
  serve(mailboxes: Mailboxes): void {
    this.#mailboxes = mailboxes;
    for (const connection of this.#connections) {
      if (connection.session === undefined) connection.socket.resume();
      else connection.socket.terminate();
      connection.session = undefined;
    }
  }

  readonly upgrade = (request: IncomingMessage, stream: Duplex, head: Buffer): void => {
    this.#server.handleUpgrade(request, stream, head, (socket) => {
      socket.on("error", () => socket.terminate());
      const address = clientAddressOf(request);
      const ofAddress = [...this.#connections].filter((other) => other.address === address).length;
      if (ofAddress < SOCKETS_OF_ADDRESS_MAX && this.#connections.size < this.#socketsMax)
        return this.#accept(socket, stream, address);
      const whose = ofAddress < SOCKETS_OF_ADDRESS_MAX ? this.#socketsMax : `${SOCKETS_OF_ADDRESS_MAX} for one address`;
      this.#notice(`The mailbox is full of connections (limit: ${whose}). Further tabs go on without it.`);
      socket.send(refusalOf("connections"), () => socket.terminate());
    });
  };

  /** The members whose data is all here get their marks first. */
  close(): void {
    clearInterval(this.#pingTimer);
    for (const connection of this.#connections) {
      this.#end(connection);
      connection.socket.terminate();
    }
  }

  #accept(socket: WebSocket, stream: Duplex, address: string): void {
    const connection: Connection = {
      ...{ socket, address, session: undefined },
      ...{ arrivingBytes: 0, heardAt: Date.now(), pingsUnanswered: 0 },
    };
    const rate = new TokenBucket(MESSAGES.perSecond, MESSAGES.burst, performance.now());
    this.#connections.add(connection);
    if (this.#mailboxes === undefined) socket.pause();
    // This listener runs before that of `ws`. On a slow line, a pong may be far behind the data that is arriving.
    stream.prependListener("data", ({ length }: Buffer) => {
      Object.assign(connection, { heardAt: Date.now(), pingsUnanswered: 0 });
      if ((connection.arrivingBytes += length) > 2 * BATCH_BYTES) this.#limitMemory();
    });
    socket.on("message", (message: Buffer) => {
      connection.arrivingBytes = 0;
      if (socket.readyState !== socket.OPEN) return;
      if (!rate.tryTake(1, performance.now())) return this.#drop(connection);
      try {
        connection.session ??= this.#mailboxes!.connect(address, Date.now(), (news) => this.#send(socket, news));
        connection.session.receive(message);
      } catch (error) {
        if (!(error instanceof TabringError)) throw error;
        if (error.name === "StorageError") this.#notice(error.message);
        this.#drop(connection);
      }
    });
    socket.on("close", () => this.#end(connection));
  }

  #send(socket: WebSocket, news: Uint8Array): void {
    socket.send(news);
    if (socket.bufferedAmount > 2 * BATCH_BYTES) this.#limitMemory();
  }

  #limitMemory(): void {
    const sizeOf = ({ arrivingBytes, socket }: Connection) => arrivingBytes + socket.bufferedAmount;
    const all = [...this.#connections];
    if (all.reduce((sum, each) => sum + sizeOf(each), 0) <= MEMORY_BYTES_MAX) return;
    this.#drop(all.reduce((largest, each) => (sizeOf(each) > sizeOf(largest) ? each : largest)));
  }

  #ping(): void {
    for (const connection of this.#connections)
      if (connection.pingsUnanswered++ * PING_MS >= SILENT_MS_MAX) connection.socket.terminate();
      else connection.socket.ping();
  }

  /** The member's last message may have said that it has new writes, so its mark must not vouch for it. */
  #drop(connection: Connection): void {
    this.#end(connection, false);
    connection.socket.terminate();
  }

  #end(connection: Connection, isInOrder = true): void {
    if (!this.#connections.delete(connection)) return;
    // A socket that answers its pings was closed by a device that is online, even if its browser was killed.
    connection.session?.end(connection.pingsUnanswered > 1 ? connection.heardAt : Date.now(), isInOrder);
  }
}
