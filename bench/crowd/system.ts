/** What the crowd benchmark needs from a library, and the server processes that it measures. */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { WebSocket } from "ws";

export interface Visitor {
  /** The visitor's own copy of the list, as far as changes have been delivered to it. */
  shows(key: string): string | undefined;
  /** Writes to the list that all visitors follow. */
  put(key: string, value: string): Promise<unknown>;
  /** Writes a value that no other visitor needs. Resolves with its key. */
  answer?(value: string): Promise<string>;
}

export interface CrowdSystem {
  readonly title: string;
  readonly servers: readonly ServerProcess[];
  /** Starts the servers, and stores the list. */
  start(list: readonly (readonly [string, string])[]): Promise<void>;
  /** Resolves when the visitor follows the list. */
  join(): Promise<Visitor>;
  /** Reads what the first server holds of `answer`. */
  answers?(): Promise<Record<string, string>>;
  /** How many puts have been repeated so far. */
  retries?(): number;
}

/** A server's reply to the message "usage". */
export interface Usage {
  readonly cpuMs: number;
  readonly residentBytes: number;
}

/** The open sockets and the received messages of all visitors, by the server's port. */
export const traffic = new Map<number, { sockets: number; messages: number; bytes: number }>();

export class CountedSocket extends WebSocket {
  constructor(address: string) {
    super(address, { perMessageDeflate: false });
    const port = Number(new URL(address).port);
    const counts = traffic.get(port) ?? { sockets: 0, messages: 0, bytes: 0 };
    traffic.set(port, counts);
    this.once("open", () => {
      counts.sockets++;
      this.once("close", () => counts.sockets--);
    });
    this.on("message", (data: Buffer | ArrayBuffer) => {
      counts.messages++;
      counts.bytes += data.byteLength;
    });
  }
}

/** A script that sends `{ port }` once it listens, and then replies to each message. */
export class ServerProcess {
  port = 0;
  readonly #script: URL;
  readonly #args: readonly string[];
  #child: ChildProcess | undefined;

  constructor(script: URL, args: readonly string[] = []) {
    this.#script = script;
    this.#args = args;
  }

  /** A second start uses the same port. */
  async start(): Promise<void> {
    // Both libraries run with the same flags, so that the TypeScript loader counts in the memory of both.
    this.#child = fork(this.#script, [`${this.port}`, ...this.#args]);
    ({ port: this.port } = await this.#reply<{ port: number }>());
  }

  ask<Reply>(message: string | object): Promise<Reply> {
    this.#child!.send(message);
    return this.#reply();
  }

  async kill(): Promise<void> {
    if (this.#child?.kill("SIGKILL") === true) await once(this.#child, "exit");
  }

  #reply<Reply>(): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const onExit = () => reject(new Error("A server has exited; see its output above."));
      this.#child!.once("exit", onExit).once("message", (reply) => {
        this.#child!.off("exit", onExit);
        resolve(reply as Reply);
      });
    });
  }
}

/** The server's side of `ServerProcess`. */
export function serveParent(port: number, reply: (message: unknown) => unknown): void {
  process.once("disconnect", () => process.exit());
  process.on("message", (message) => {
    const { user, system } = process.cpuUsage();
    const usage: Usage = { cpuMs: (user + system) / 1_000, residentBytes: process.memoryUsage.rss() };
    void Promise.resolve(message === "usage" ? usage : reply(message)).then((result) => process.send!(result ?? {}));
  });
  process.send!({ port });
}
