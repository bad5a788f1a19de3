/** The environment of the parts whose responses are not among those of Dynamo, such as tables and access control. */

import type { DiskOperation } from "../dynamo/protocol/disk-owner.ts";
import type { Environment } from "../dynamo/protocol/environment.ts";
import type { Effect } from "./effect.ts";

export interface NodeEnvironment extends Environment {
  emit(effect: Exclude<Effect, DiskOperation>): void;
}
