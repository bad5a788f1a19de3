/**
 * The requests that add, inspect and stop faults. They have the form of DynamoDB's own, with a target such as
 * "Tabring.AddFault", so that a test in any language can send them to an endpoint in development mode.
 */

import { requestIn } from "../../../core/dynamodb/engine.ts";
import { DynamoDbError, invalid } from "../../../core/dynamodb/errors.ts";
import type { Request } from "../../../core/dynamodb/operation.ts";
import type { DynamoDbReply } from "../../../core/tables/table-request.ts";
import { InvalidArgumentError, TEXT, parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import { type DynamoDbFault, parseFault } from "./fault-options.ts";
import type { RunningFault } from "./running-fault.ts";

const NOTHING = "Nothing was changed.";

export interface Controlled {
  readonly faults: ReadonlyMap<string, RunningFault>;
  /** Resolves with the fault's id. */
  add(options: DynamoDbFault): Promise<string>;
  catchUp(fault: RunningFault): Promise<void>;
}

export async function answerControl(
  injector: Controlled,
  action: string,
  body: string | Uint8Array,
): Promise<DynamoDbReply> {
  try {
    const input = requestIn((typeof body === "string" ? body : new TextDecoder().decode(body)) || "{}");
    return { isError: false, body: JSON.stringify((await responseTo(injector, action, input)) ?? {}) };
  } catch (error) {
    if (error instanceof DynamoDbError) return error.reply;
    if (error instanceof InvalidArgumentError) return invalid(error.message).reply;
    return new DynamoDbError("ServiceUnavailable", String(error)).reply;
  }
}

async function responseTo(injector: Controlled, action: string, input: Request): Promise<object | void> {
  const faultIn = (): RunningFault => {
    const { id } = parseOptions<{ id?: string }>(action, input, { id: TEXT }, NOTHING, "refused");
    const fault = injector.faults.get(parseArgument(`The \`id\` of ${action}`, id, TEXT, NOTHING));
    if (fault !== undefined) return fault;
    throw invalid(`No fault has this id. ${NOTHING} A fault does not outlast a restart of its server.`);
  };
  switch (action) {
    case "AddFault":
      return { id: await injector.add(parseFault(input)) };
    case "ListInjected":
      return { injected: faultIn().injected };
    case "CatchUp":
      if (faultIn().options.kind !== "lag") throw invalid(`Only a fault of the kind "lag" can catch up. ${NOTHING}`);
      return injector.catchUp(faultIn());
    case "StopFault":
      return faultIn().stop();
    case "ClearFaults":
      if (Object.keys(input).length > 0) throw invalid(`ClearFaults has no options. ${NOTHING} Use StopFault for one.`);
      return injector.faults.forEach((fault) => fault.stop());
    default:
      throw new DynamoDbError(
        "UnknownOperationException",
        "The operations on faults are AddFault, ListInjected, CatchUp, StopFault and ClearFaults.",
      );
  }
}
