/** The code that only a member needs: the node that holds data, its disk, bootstrapping and the canary. */

export { isKeeper } from "../../core/dynamo/membership/membership.ts";
export { MemberNode } from "../../core/node.ts";
export { needsOptInParts } from "../../core/node-parts.ts";
export { Founding } from "./founding.ts";
export { HandIn } from "./hand-in.ts";
export { RunningCanary } from "./running-canary.ts";
export { NodeDisk } from "./node-disk.ts";
export { memberCodec } from "../wire/codec.ts";
