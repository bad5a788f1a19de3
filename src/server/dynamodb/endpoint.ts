/**
 * The HTTP endpoint for DynamoDB's clients. It passes the requests that its guard admits to a gateway. It
 * sends no CORS headers: pages use `tabring/dynamodb` instead.
 *
 * Limits: DYNAMODB_BYTES_MAX for one body, and BUFFERED_BYTES_MAX for the bodies of all requests in flight.
 */

import { randomUUID } from "node:crypto";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { gunzipSync } from "node:zlib";
import { DynamoDbError, unsupported } from "../../core/dynamodb/errors.ts";
import { DYNAMODB_BYTES_MAX } from "../../core/tables/table-request.ts";
import { tooLarge } from "../../client/dynamodb/calls.ts";
import type { Gateway } from "../../client/dynamodb/gateway.ts";
import { type DynamoDbResponse, responseOf } from "../../client/dynamodb/responses.ts";

export const DYNAMODB_PATH = "dynamodb";
/** The region in the ARNs of tables. */
export const REGION = "us-east-1";
const BUFFERED_BYTES_MAX = 128 * 1_048_576;
/** Process managers often allow 10 s for a stop, and handing over the vote may take 5 s. */
const DRAIN_MS = 2_000;
const HEALTHY: DynamoDbResponse = {
  statusCode: 200,
  headers: { "content-type": "text/plain", "cache-control": "no-store" },
  body: Buffer.from(`healthy: dynamodb.${REGION}.amazonaws.com `),
};

/** Decides who may use the endpoint: `signature.ts` for a server, and `web-pages.ts` in development mode. */
export interface Guard {
  /** Called before the body is read. May return a further check, which needs the body. Both throw a `DynamoDbError`. */
  admit(request: IncomingMessage): ((body: Uint8Array) => void) | undefined;
}

interface Opened {
  readonly gateway: Pick<Gateway, "answer">;
  readonly guard: Guard;
}

export class Endpoint {
  readonly #address: URL | undefined;
  readonly #enforceCapacity: boolean;
  /** Requests wait for this, because the port opens before the data is loaded. Undefined after a failed start. */
  readonly #opened: Promise<Opened | undefined>;
  #settle!: (parts: Opened | undefined) => void;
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

  open(gateway: Pick<Gateway, "answer">, guard: Guard): void {
    this.#settle({ gateway, guard });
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
      if (!paths.includes(request.url!.replace(/\/*(\?.*)?$/, ""))) return emit(...args);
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
      // Any other error means that the connection broke while the body was being read, or that a fault loses the reply.
      (error: unknown) => (error instanceof DynamoDbError ? refuse(response, error) : response.destroy()),
    );
  };

  async #answer(request: IncomingMessage): Promise<DynamoDbResponse> {
    const { headers } = request;
    const opened = await this.#opened;
    if (opened === undefined) throw new DynamoDbError("ServiceUnavailable", "The server could not start.");
    // DynamoDB answers this readiness check without a signature.
    if (request.method === "GET" || request.method === "HEAD") return HEALTHY;
    const checkBody = opened.guard.admit(request);
    if (request.method !== "POST") throw new DynamoDbError("UnknownOperationException", "Requests must use POST.");
    if (Number(headers["content-length"]) > DYNAMODB_BYTES_MAX) throw tooLarge();
    let bytes = 0;
    const count = (more: number): void => {
      bytes += more;
      this.#bufferedBytes += more;
      if (bytes > DYNAMODB_BYTES_MAX) throw tooLarge();
      if (this.#bufferedBytes > BUFFERED_BYTES_MAX)
        throw new DynamoDbError("ThrottlingException", "The server has too many large requests in flight.");
    };
    try {
      const sent = await bodyOf(request, count);
      checkBody?.(sent);
      const body = decoded(sent, headers["content-encoding"]);
      count(body.length - sent.length);
      if (this.#isStopping)
        throw new DynamoDbError("ServiceUnavailable", "The server is stopping. This attempt changed nothing.");
      const answer = opened.gateway.answer({ headers, body, enforceCapacity: this.#enforceCapacity });
      this.#answers.add(answer);
      return await answer.finally(() => this.#answers.delete(answer));
    } finally {
      this.#bufferedBytes -= bytes;
    }
  }
}

/** Rejects if the connection breaks or `count` throws. Listeners cost less than the stream's async iterator. */
function bodyOf(request: IncomingMessage, count: (bytes: number) => void): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const settle = (error?: Error): void => {
      request.off("data", onData).off("end", settle).off("close", onClose);
      const all = chunks.splice(0);
      if (error === undefined) resolve(Buffer.concat(all));
      else reject(error);
    };
    const onData = (chunk: Buffer): void => {
      try {
        count(chunk.length);
        chunks.push(chunk);
      } catch (error) {
        settle(error as Error);
      }
    };
    const onClose = (): void => settle(new Error("The connection was closed before the end of the body."));
    if (request.destroyed) onClose();
    else request.on("data", onData).on("end", settle).on("close", onClose).resume();
  });
}

/** SDKs sign a compressed body as it is sent. @throws DynamoDbError */
function decoded(body: Buffer, encoding = "identity"): Buffer {
  if (/^(identity|amz-1\.0|)$/i.test(encoding)) return body;
  if (!/^gzip$/i.test(encoding)) throw unsupported(`the Content-Encoding ${JSON.stringify(encoding)}`);
  try {
    return gunzipSync(body, { maxOutputLength: DYNAMODB_BYTES_MAX });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") throw tooLarge();
    throw new DynamoDbError("SerializationException", "The body of the request is not valid gzip");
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
