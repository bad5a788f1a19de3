/** The small Dynamo as release 0.4.0 set it, in which no node is lost. Homework of that release is marked by it. */

import { defineExercise } from "../format.ts";
import smallDynamo, { wrongSiblings } from "./small-dynamo.ts";

export default defineExercise({
  ...smallDynamo,
  title: "Build a small Dynamo with W = 1",
  task: [
    "Five nodes store keys, and `owners(key)` lists the three owners of a key. Each node has one client. Reply to " +
      'its `{ type: "get", key }` with `{ values, context }`, where the context is any JSON. The client returns its ' +
      'latest context for the key, if it has one, in `{ type: "put", key, value, context }`.',
    "A put replaces the values that came with its context, and may replace the same client’s earlier puts. All other " +
      "values stay beside it, as siblings. A get may be out of date, but never returns a value together with the one " +
      "that replaced it.",
    "Reply to every request within a second, even when cut off from all owners. Messages are lost, duplicated and " +
      "delayed, and clocks disagree. A node may crash even in the middle of a handler, and keeps only its disk.",
    "Three seconds after the last fault, a get at any node must return exactly the values that were not replaced. " +
      "Each owner must return them even if it is then cut off, and no other node’s disk may still hold a value of " +
      "that key. A put without a reply may or may not count.",
  ],
  hint:
    "Give each version a vector clock (also called a version vector): the put’s context, with this node’s entry set " +
    "to a counter that it keeps on its disk. An owner keeps each version whose clock no other one includes, and a " +
    "get’s context is the maximum of their clocks. Before you reply to a put, save a hint on the disk for each other " +
    "owner. Send it again, also after a restart, until that owner confirms it, and then delete it.",
  lesson:
    "The usual solution is Dynamo with R = W = 1. It is always available and gives up consistency, which is " +
    "the opposite choice to the register’s. With several clients at one node, plain vector clocks would take their " +
    "concurrent puts for one after the other, and lose the first. Tabring and Riak add dots for that reason.",
  nodeCounts: [5],
  faults: smallDynamo.faults.filter((kind) => kind !== "dead"),
  mustReply: () => true,
  check: (observed) => wrongSiblings(observed, "may differ"),
  benchmark: { ...smallDynamo.benchmark!, reference: { messagesPerRequest: 3.3, latencyMs: 4 } },
});
