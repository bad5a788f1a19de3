/** Validates the options and arguments that a test passes to the fixture. An unknown option is always rejected. */

import { resolve } from "node:path";
import {
  ANY,
  FLAG,
  FUNCTION,
  InvalidArgumentError,
  type Kinds,
  MILLIS_MAX,
  OBJECT,
  TEXT,
  isPlain,
  kind,
  oneOf,
  parseArgument,
  parseOptions,
} from "../src/host/driver/arguments.ts";
import { NOTHING_STARTED } from "../src/server/option-kinds.ts";
import { SERVER_OPTIONS } from "../src/server/server-options.ts";
import type {
  DeviceOptions,
  FaultName,
  RandomFaultsOptions,
  TabringOptions,
  Throttle,
  WaitOptions,
} from "./fixture-api.ts";
import { SERVER } from "./network.ts";

const SET_BY_FIXTURE = ["port", "host", "http", "https", "address", "dataFolder"];

const TIMEOUT = kind(
  `a number of milliseconds from 1 to ${MILLIS_MAX}`,
  (given) => typeof given === "number" && given >= 1 && given <= MILLIS_MAX,
);
const SPEED = kind("an object such as { kbps: 1000, latencyMs: 100 }", isPlain);
const RATE = kind("a finite number of kilobits a second, 1 or more", (n) => Number.isFinite(n) && (n as number) >= 1);
const LATENCY = kind(
  `a number of milliseconds from 0 to ${MILLIS_MAX}`,
  (given) => typeof given === "number" && given >= 0 && given <= MILLIS_MAX,
);
export const LINK = kind(
  "an absolute or relative URL",
  (given) => (typeof given === "string" && given !== "" && URL.canParse(given, "http://base/")) || given instanceof URL,
);
export const DEVICE_NAME = kind(
  `1 to 32 letters, digits, "-" or "_", other than "${SERVER}"`,
  (given) => typeof given === "string" && /^[\p{L}\p{N}_-]{1,32}$/u.test(given) && given !== SERVER,
);
const USER = kind("a string, or null for nobody", (given) => typeof given === "string" || given === null);
export const NO_DEVICE = "No device was created.";

/** `root` is the folder that `staticFolder` and `dataFrom` are relative to. `startServer` validates its options. */
export function tabringOptionsOf(given: unknown, root: string): TabringOptions {
  const forServer = Object.keys(SERVER_OPTIONS).filter((name) => !SET_BY_FIXTURE.includes(name));
  const kinds = {
    ...Object.fromEntries(forServer.map((name) => [name, ANY])),
    staticFolder: TEXT,
    dataFrom: kind("the path of a folder", (path) => typeof path === "string" && path !== ""),
    app: FUNCTION,
    signIn: FUNCTION,
    cutHttp: FLAG,
    path: TEXT,
    timeoutMs: TIMEOUT,
    trace: oneOf("on", "off", "retain-on-failure"),
  } as Kinds<TabringOptions>;
  const options = parseOptions("tabringOptions", given, kinds, NOTHING_STARTED, "refused");
  const { app, staticFolder, dataFrom } = options;
  const ignored = forServer.find((name) => Reflect.get(options, name) !== undefined);
  if (app !== undefined && ignored !== undefined)
    throw new InvalidArgumentError(
      `With \`app\`, the fixture starts no server of its own, so \`${ignored}\` would have no effect. ` +
        `${NOTHING_STARTED} Remove it from \`tabringOptions\`, and configure the server in \`app\`.`,
    );
  return {
    ...options,
    ...(staticFolder !== undefined && { staticFolder: resolve(root, staticFolder) }),
    ...(dataFrom !== undefined && { dataFrom: resolve(root, dataFrom) }),
  };
}

export function deviceOptionsOf(given: unknown): DeviceOptions {
  const options = parseOptions<DeviceOptions>(
    "device",
    given,
    // Only `ANY` keeps a null.
    { user: ANY, link: LINK, light: FLAG, context: OBJECT, throttle: SPEED },
    NO_DEVICE,
    "refused",
  );
  parseArgument("The option `user` of device", options.user ?? null, USER, NO_DEVICE);
  return options.throttle === undefined ? options : { ...options, throttle: throttleOf(options.throttle, NO_DEVICE) };
}

export function throttleOf(given: unknown, nothing: string): Throttle {
  parseArgument("The speed of throttle", given, SPEED, nothing);
  return parseOptions<Throttle>("throttle", given, { kbps: RATE, latencyMs: LATENCY }, nothing, "refused");
}

export const NOTHING_RUN = "No action or fault was run.";
export type FaultPlan = Required<Omit<RandomFaultsOptions, "devices">> & Pick<RandomFaultsOptions, "devices">;

/** `builtIn` has the names of all built-in faults. The caller validates `devices`. */
export function faultPlanOf(given: unknown, builtIn: readonly FaultName[]): FaultPlan {
  const isBuiltIn = (name: unknown): boolean => builtIn.includes(name as FaultName);
  const areFunctions = (all: unknown): all is object =>
    isPlain(all) && Object.values(all).every((each) => typeof each === "function");
  const kinds: Kinds<RandomFaultsOptions> = {
    seed: kind("a non-negative safe integer", (seed) => Number.isSafeInteger(seed) && (seed as number) >= 0),
    actions: kind("an object of one or more functions", (all) => areFunctions(all) && Object.keys(all).length > 0),
    check: FUNCTION,
    devices: ANY,
    durationMs: TIMEOUT,
    faultMsMax: TIMEOUT,
    faults: kind(`an array of ${oneOf(...builtIn).wanted}`, (all) => Array.isArray(all) && all.every(isBuiltIn)),
    customFaults: kind(
      "an object of functions, none of which has the name of a built-in fault",
      (all) => areFunctions(all) && !Object.keys(all).some(isBuiltIn),
    ),
  };
  const options = parseOptions<RandomFaultsOptions>("randomFaults", given, kinds, NOTHING_RUN, "refused");
  for (const name of ["seed", "actions", "check"] as const)
    parseArgument(`The option \`${name}\` of randomFaults`, options[name], kinds[name], NOTHING_RUN);
  const plan = { durationMs: 10_000, faultMsMax: 4_000, faults: builtIn, customFaults: {}, ...options };
  if (plan.faults.length + Object.keys(plan.customFaults).length > 0) return plan;
  throw new InvalidArgumentError(`randomFaults has no fault to inject. ${NOTHING_RUN} Omit \`faults\`, or name one.`);
}

export function waitOptionsOf(call: string, given: unknown): WaitOptions {
  return parseOptions<WaitOptions>(call, given, { timeoutMs: TIMEOUT }, "Nothing was awaited.", "refused");
}
