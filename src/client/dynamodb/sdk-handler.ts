/** Adapts a gateway to the request handler of the AWS SDK for JavaScript v3. The types fit without importing it. */

import type { Gateway } from "./gateway.ts";

/** The `requestHandler` of a `DynamoDBClient`. Only the SDK calls it. */
export interface DynamoDbHandler {
  /**
   * Answers one attempt of a call. If `abortSignal` aborts, rejects with an error named "AbortError"; a write may then
   * still take effect.
   *
   * ```ts
   * const { requestHandler } = dynamodbConfig(store);
   * const headers = { "x-amz-target": "DynamoDB_20120810.ListTables" };
   * console.log((await requestHandler.handle({ headers, body: "{}" })).response.statusCode);
   * ```
   */
  handle(
    request: { readonly headers: Readonly<Record<string, string>>; readonly body?: unknown },
    options?: { readonly abortSignal?: unknown; readonly requestTimeout?: number | undefined },
  ): Promise<{ response: { statusCode: number; headers: Record<string, string>; body: Uint8Array } }>;
}

/** The SDK also accepts the signal of its own, deprecated `AbortController`, which has only `onabort`. */
type SdkSignal = Pick<AbortSignal, "aborted" | "onabort"> & Partial<AbortSignal>;

export function handlerOf(answer: Gateway["answer"]): DynamoDbHandler {
  return {
    async handle(request, { abortSignal, requestTimeout } = {}) {
      const signal = signalOf(abortSignal as SdkSignal | undefined);
      const headers = Object.fromEntries(Object.entries(request.headers).map(([n, text]) => [n.toLowerCase(), text]));
      // To the SDK, a timeout of 0 means that none is set.
      const limit = requestTimeout ? { timeoutMs: requestTimeout } : {};
      try {
        return { response: await answer({ headers, body: bodyOf(request.body), signal, ...limit }) };
      } catch (error) {
        if (signal?.aborted !== true) throw error;
        // The SDK's own handlers use this name whatever the reason is. It would retry after a "TimeoutError".
        const aborted = new Error("The request was aborted. A write may still take effect.", { cause: signal.reason });
        throw Object.assign(aborted, { name: "AbortError" });
      }
    },
  };
}

function bodyOf(given: unknown): string | Uint8Array {
  if (ArrayBuffer.isView(given)) return new Uint8Array(given.buffer, given.byteOffset, given.byteLength);
  return typeof given === "string" ? given : "";
}

function signalOf(given: SdkSignal | undefined): AbortSignal | undefined {
  if (!given) return undefined;
  if (given.throwIfAborted !== undefined) return given as AbortSignal;
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  if (given.aborted) abort();
  else if (given.addEventListener === undefined) given.onabort = abort;
  else given.addEventListener("abort", abort, { once: true });
  return controller.signal;
}
