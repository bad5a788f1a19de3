/**
 * The HTTP endpoint for DynamoDB's clients. It checks a request's signature and passes the request to a gateway. It
 * sends no CORS headers: pages use `tabring/dynamodb` instead.
 *
 * Limits: DYNAMODB_BYTES_MAX for one body, and BUFFERED_BYTES_MAX for the bodies of all requests in flight.
 */

import { randomUUID } from "node:crypto";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Store } from "../../src/api.ts";
import { DynamoDbError } from "../../src/core/dynamodb/errors.ts";
import { DYNAMODB_BYTES_MAX } from "../../src/core/tables/table-request.ts";
import { tooLarge } from "../../src/dynamodb/calls.ts";
import { Gateway } from "../../src/dynamodb/gateway.ts";
import { type DynamoDbResponse, responseOf } from "../../src/dynamodb/responses.ts";
import type { SeenWrites } from "../../src/dynamodb/seen-writes.ts";
import { type Credentials, type SignedUrl, claimOf, verify } from "./signature.ts";

export const DYNAMODB_PATH = "dynamodb";
const BUFFERED_BYTES_MAX = 128 * 1_048_576;
/** Process managers often allow 10 s for a stop, and handing over the vote may take 5 s. */
const DRAIN_MS = 2_000;

export class Endpoint {
  readonly #address: URL | undefined;
  readonly #enforceCapacity: boolean;
  /** Requests wait for this, because the port opens before the data is loaded. Undefined after a failed start. */
  readonly #opened: Promise<{ gateway: Gateway; credentials: Credentials } | undefined>;
  #settle!: (parts: { gateway: Gateway; credentials: Credentials } | undefined) => void;
  #detach = (): void => undefined;
  #bufferedBytes = 0;
  /** The requests that the gateway is answering. Bounded by the server's connections. */
  readonly #answers = new Set<Promise<unknown>>();
  #isStopping = false;

  /** `address` is the server's public URL, if it has one. */
  constructor(address: string | URL | undefined, enforceCapacity = false) {
    this.#enforceCapacity = enforceCapacity;
    this.#address = address === undefined ? undefined : new URL(address);
    this.#opened = new Promise((resolve) => (this.#settle = resolve));
  }

  open(store: Store, seen: SeenWrites, credentials: Credentials): void {
    this.#settle({ gateway: new Gateway(store, seen), credentials });
  }

  /** Takes the endpoint's requests away from an application's HTTP server, until `close`. */
  attach(http: Server): void {
    const paths = ["/", this.#address?.pathname ?? "/"].map((base) => base + DYNAMODB_PATH);
    const emit = http.emit.bind(http) as (...args: unknown[]) => boolean;
    let isAttached = true;
    // A listener would not do, because the application's own listeners would answer the request too.
    http.emit = (...args: unknown[]) => {
      const [event, request, response] = args as [string, IncomingMessage, ServerResponse];
      if (!isAttached || event !== "request" || request.method !== "POST") return emit(...args);
      if (!paths.includes(request.url!.replace(/\/?(\?.*)?$/, ""))) return emit(...args);
      this.serve(request, response);
      return true;
    };
    this.#detach = () => void (isAttached = false);
  }

  /**
   * Refuses further requests, and waits briefly for those in flight. A client without invocation ids cannot safely
   * retry a write that a stop has interrupted.
   */
  async drain(): Promise<void> {
    this.#isStopping = true;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise((resolve) => (timer = setTimeout(resolve, DRAIN_MS)));
    await Promise.race([Promise.allSettled(this.#answers), late]);
    clearTimeout(timer);
  }

  close(): void {
    this.#detach();
    this.#settle(undefined);
  }

  readonly serve = (request: IncomingMessage, response: ServerResponse): void => {
    this.#answer(request).then(
      (answer) => send(response, answer),
      // Any other error means that the connection broke while the body was being read.
      (error: unknown) => (error instanceof DynamoDbError ? refuse(response, error) : response.destroy()),
    );
  };

  async #answer(request: IncomingMessage): Promise<DynamoDbResponse> {
    const { headers } = request;
    const opened = await this.#opened;
    if (opened === undefined) throw new DynamoDbError("ServiceUnavailable", "The server could not start.");
    const { accessKeyId, secretAccessKey } = opened.credentials;
    const claim = claimOf(headers, accessKeyId, Date.now());
    if (Number(headers["content-length"]) > DYNAMODB_BYTES_MAX) throw tooLarge();
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        chunks.push(chunk);
        bytes += chunk.length;
        this.#bufferedBytes += chunk.length;
        if (bytes > DYNAMODB_BYTES_MAX) throw tooLarge();
        if (this.#bufferedBytes > BUFFERED_BYTES_MAX)
          throw new DynamoDbError("ThrottlingException", "The server has too many large requests in flight.");
      }
      const body = Buffer.concat(chunks.splice(0));
      verify(claim, secretAccessKey, { headers, urls: this.#urlsOf(request), body });
      if (this.#isStopping)
        throw new DynamoDbError("ServiceUnavailable", "The server is stopping. This attempt changed nothing.");
      const answer = opened.gateway.answer({ headers, body, enforceCapacity: this.#enforceCapacity });
      this.#answers.add(answer);
      return await answer.finally(() => this.#answers.delete(answer));
    } finally {
      this.#bufferedBytes -= bytes;
    }
  }

  /** A proxy may have removed the path prefix, and the port or the whole name from the host. */
  #urlsOf({ headers, url = "/" }: IncomingMessage): SignedUrl[] {
    const [, path = "", query = ""] = /^([^?]*)\??(.*)$/s.exec(url)!;
    const host = String(headers.host ?? headers[":authority"]);
    const hosts = new Set([host, this.#address?.host ?? host]);
    const paths = new Set([path, (this.#address?.pathname.slice(0, -1) ?? "") + path]);
    return [...hosts].flatMap((each) => [...paths].map((signed) => ({ host: each, path: signed, query })));
  }
}

/** Answers a DynamoDB client on a server that has no endpoint. */
export function serveDisabled(_request: IncomingMessage, response: ServerResponse): void {
  const message = "This Tabring server has no DynamoDB endpoint. Nothing was changed. Start it with --dynamodb.";
  refuse(response, new DynamoDbError("UnknownOperationException", message));
}

/** Discards the rest of the body, because many clients read no response until they have sent all of it. */
function refuse(response: ServerResponse, error: DynamoDbError): void {
  response.req.resume();
  send(response, responseOf(error.reply, randomUUID()));
}

function send(response: ServerResponse, { statusCode, headers, body }: DynamoDbResponse): void {
  if (!response.headersSent) response.writeHead(statusCode, headers).end(body);
}
