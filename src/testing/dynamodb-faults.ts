/**
 * `dynamodbFaults`: sends the requests of `client/dynamodb/faults/control-requests.ts` to a store or to an endpoint.
 */

import type { Store } from "../client/api.ts";
import { NotReadyError } from "../base/errors.ts";
import { InvalidArgumentError, kind, parseArgument } from "../host/driver/arguments.ts";
import { onDemand } from "../host/driver/on-demand.ts";
import { INJECTOR, type WithInjector } from "../client/dynamodb/faults/attached-injector.ts";
import { type DynamoDbFault, type InjectedFault, parseFault } from "../client/dynamodb/faults/fault-options.ts";
import { fastForward } from "../client/store/fast-forward.ts";
import { INTERNALS } from "../client/store/internals.ts";

const injectorCode = onDemand("DynamoDB's faults", () => import("../client/dynamodb/faults/injector.ts"));

const TARGET = kind(
  'a store, or the URL of an endpoint such as "http://localhost:8000"',
  (given) =>
    (typeof given === "string" || given instanceof URL ? /^https?:\/\//.test(String(given)) : false) ||
    INTERNALS in Object(given),
);

/** A fault that has been added. `await using` stops it at the end of the block. */
export interface AddedFault extends AsyncDisposable {
  /** Lists the requests that the fault has affected, oldest first and at most the last 10,000. */
  injected(): Promise<InjectedFault[]>;
  /** For a lag: lets stale reads see all writes so far. Later writes lag again. */
  catchUp(): Promise<void>;
  /** Ends the fault. `injected` still works, and calling `stop` again has no effect. */
  stop(): Promise<void>;
}

/** The faults of one store or endpoint. */
export interface DynamoDbFaults {
  /**
   * Adds a fault, which affects the requests that follow. Rejects with an `InvalidArgumentError` if an option is
   * invalid or unknown, and with a `NotReadyError` if the endpoint is unreachable or not in development mode.
   */
  add(fault: DynamoDbFault): Promise<AddedFault>;
  /** Stops all faults, including those that other tests have added to the same endpoint. */
  clear(): Promise<void>;
}

const DATABASE = kind('an object such as { accessKeyId: "local", region: "us-east-1" }', (given) =>
  ["accessKeyId", "region"].every((name) => typeof (Object(given) as Record<string, unknown>)[name] === "string"),
);

type Send = (action: string, body: string) => Promise<{ readonly statusCode: number; readonly body: Uint8Array }>;

/**
 * Makes the DynamoDB API misbehave as DynamoDB may: with stale reads, throttling, unprocessed entries, conflicts and
 * lost replies. Given a store, faults affect the clients that use `dynamodbConfig(store)`. Given the URL of an endpoint
 * in development mode, they affect all of its clients; if it has `separateDatabases`, those of `database`.
 * Throws an `InvalidArgumentError` for any other argument.
 *
 * ```ts
 * const lag = await dynamodbFaults(store).add({ kind: "lag", table: "users" });
 * // Writes to the table are now hidden from eventually consistent reads, until this call:
 * await lag.catchUp();
 * console.log(await lag.injected());
 * ```
 */
export function dynamodbFaults(
  target: Store | string | URL,
  database?: { readonly accessKeyId: string; readonly region: string },
): DynamoDbFaults {
  parseArgument("The argument of dynamodbFaults", target, TARGET, "Nothing was changed.");
  if (database !== undefined)
    parseArgument("The database of dynamodbFaults", database, DATABASE, "Nothing was changed.");
  const scope = database && `${database.accessKeyId}/00000000/${database.region}/dynamodb/aws4_request`;
  const send =
    typeof target === "string" || target instanceof URL ? toEndpoint(String(target), scope) : toStore(target);
  const call = async <Output = void>(action: string, input: object): Promise<Output> => {
    const { statusCode, body } = await send(action, JSON.stringify(input));
    return outputOf(statusCode, new TextDecoder().decode(body)) as Output;
  };
  return {
    async add(fault) {
      // Validate before sending, because JSON would turn a NaN into an omitted option.
      const named = await call<{ id: string }>("AddFault", parseFault(fault));
      const stop = async () => void (await call("StopFault", named));
      return {
        injected: async () => (await call<{ injected: InjectedFault[] }>("ListInjected", named)).injected,
        catchUp: async () => void (await call("CatchUp", named)),
        stop,
        [Symbol.asyncDispose]: stop,
      };
    },
    clear: async () => void (await call("ClearFaults", {})),
  };
}

function toStore(store: Store & WithInjector): Send {
  return async (action, body) => {
    const { Injector } = await injectorCode();
    return fastForward(store, (store[INJECTOR] ??= new Injector(store)).control(action, body));
  };
}

function toEndpoint(url: string, scope: string | undefined): Send {
  return async (action, body) => {
    const headers = {
      "content-type": "application/x-amz-json-1.0",
      "x-amz-target": `Tabring.${action}`,
      ...(scope !== undefined && { authorization: `AWS4-HMAC-SHA256 Credential=${scope}` }),
    };
    try {
      const response = await fetch(url, { method: "POST", headers, body });
      return { statusCode: response.status, body: new Uint8Array(await response.arrayBuffer()) };
    } catch (error) {
      const why = String((error as Error).cause ?? error);
      throw new NotReadyError(`The endpoint ${url} did not answer (${why}). Check that its server is running.`);
    }
  };
}

function outputOf(statusCode: number, text: string): object {
  let output: { readonly __type?: string; readonly message?: string; readonly Message?: string } | undefined;
  try {
    output = Object(JSON.parse(text)) as object;
  } catch {
    // Reported below.
  }
  if (statusCode === 200 && output !== undefined) return output;
  const type = output?.__type?.split("#")[1];
  const message = output?.message ?? output?.Message ?? `Its response has the status ${statusCode}.`;
  if (type === "ValidationException") throw new InvalidArgumentError(message);
  if (type === "ServiceUnavailable" || type === "AccessDeniedException") throw new NotReadyError(message);
  throw new NotReadyError(
    `The endpoint accepts no faults. Nothing was changed. Start it with "tabring dynamodb-dev". (${message})`,
  );
}
