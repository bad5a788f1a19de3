/**
 * Lets tests inject faults into an endpoint in development mode. No other endpoint uses this file, so elsewhere the
 * requests that control faults are unknown operations.
 */

import type { Store } from "../../client/api.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import type { Injector } from "../../client/dynamodb/faults/injector.ts";
import type { Gateway } from "../../client/dynamodb/gateway.ts";

export const CONTROL_TARGET = /^Tabring\.(\w{1,64})$/;

/** Loaded by the first control request, so that faults do not delay the start. */
const injectorCode = onDemand("DynamoDB's faults", () => import("../../client/dynamodb/faults/injector.ts"));

export function withFaults(store: Store, gateway: Gateway): Pick<Gateway, "answer"> {
  let injector: Injector | undefined;
  const control = async (action: string, body: string | Uint8Array) => {
    const code = await injectorCode();
    return (injector ??= new code.Injector(store)).control(action, body);
  };
  return {
    answer(request) {
      const action = CONTROL_TARGET.exec(String(request.headers["x-amz-target"]))?.[1];
      if (action !== undefined) return control(action, request.body);
      return injector?.answer(request, gateway) ?? gateway.answer(request);
    },
  };
}
