/**
 * Creates the nodes of a seed, some of which run the recorded build of a release. The lab must not import this file,
 * because each build is a megabyte of code.
 */

import { DynamoClient, DynamoNode } from "../../core/dynamo-node.ts";
import type { NodeOptions } from "../../core/node.ts";
import { RECORDED_VERSION } from "../faults/mixed-versions.ts";
import type { SimulatedNode } from "../world/simulator-options.ts";
import * as release from "./release-node.ts";

/**
 * A member that is limited to RECORDED_VERSION runs the recorded build at three starts of four, and otherwise the
 * current build, so each build also opens the other's disk. The choice uses the node's own seed and draws nothing.
 */
export function makeMixedNode(options: NodeOptions, light: boolean): SimulatedNode {
  if (light) return new DynamoClient(options);
  if (options.seed[0] % 4 === 0) return new DynamoNode(options);
  return options.config.protocolMax === RECORDED_VERSION ? new release.DynamoNode(options) : new DynamoNode(options);
}
