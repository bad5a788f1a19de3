/**
 * The parts of a member that only a keeping server uses. A server imports this file itself. A page loads it as a lazy
 * chunk, and only if it is configured as a server.
 */

export { DiskWipe } from "./extensions/forgetting/disk-wipe.ts";
export { Generations } from "./extensions/forgetting/generations.ts";
export { Marking } from "./extensions/forgetting/marking.ts";
export { ServerPair } from "./dynamo/membership/server-pair.ts";
export { DiskLists } from "./extensions/follow/disk-lists.ts";
