/**
 * Explains what each lab view omits or simplifies. Loaded when the user opens the explanation.
 *
 * Every panel needs an entry here, which the type checker enforces.
 */

import type { Panel } from "./panels.ts";

export type WorldKind = "run" | "tabs" | "seed" | "trace";

/** For the world as a whole. */
export const OF_WORLD: Readonly<Record<WorldKind, string>> = {
  run:
    "The nodes run the real code and send their real messages. Time, network and disks are simulated in this " +
    "page, so that a run can be repeated and taken back in time. Messages travel unencoded, and a disk has no " +
    "pages. Real tabs are slower, and start later.",
  tabs:
    "Nothing is simulated here: these are the nodes of real tabs, with their own disks, connected by WebRTC. " +
    "You see a recording of what they report about themselves. A message between two tabs takes a millisecond " +
    "or two, so in the present each is drawn for half a second; the lists have the real times, and a slower " +
    "pace shows them. The times of two tabs may differ by some milliseconds. If a receiver does not report a " +
    "message within five seconds, it is shown as lost; what happens to a message to a node that does not " +
    "report stays unknown. Tabs of other browsers are known only through these tabs. Cuts and losses are made " +
    "inside our own transport, not in the network. At most ten minutes are kept, and nothing after this page " +
    "is closed. The shop in each tab reads and writes as well.",
  trace:
    "Nothing is simulated here: the nodes of the test's devices and its server recorded these events. The times " +
    "of two devices may differ by some milliseconds, and a node's view of the ring is recorded twice a second. " +
    "Values are cut off after 4 KiB. A node counts as down from its last event before its page was closed, " +
    "reloaded or crashed. A message that its receiver did not record within five seconds is shown as lost.",
  seed:
    "This is what npm run sim runs, with the same checkers. The trace has the last half minute before the " +
    "moment that you chose, and everything after it. The final checks, cluster statistics and a look at the " +
    "buckets, pass in one step.",
};

/** For the open panel. */
export const OF_PANEL: Readonly<Record<Panel, string>> = {
  key:
    "Values are short texts here, and only you merge versions. An application stores bytes, up to 1 MiB, and " +
    "merges siblings, versions that exist side by side, with its own code. The table looks straight at the " +
    "disks; no node can do that with the disk of another.",
  request:
    "The waterfall combines what all nodes did, by one clock. In reality nobody sees all of it: a coordinator " +
    "knows when answers arrived, not when they left, and it does not learn what became of a hint.",
  versions:
    "You see the writes that are still in the trace, and those on the disks; what was overwritten long ago " +
    "has no box. The letters and numbers are short names: a real actor is the id of its node followed by 16 " +
    "random hexadecimal digits.",
  "space-time":
    "The order of events is exact, but distances are not to scale, and no node sees this whole picture. Versions " +
    "are numbered for this diagram only. Pings, gossip, the comparison of Merkle trees and the messages of tables " +
    "are not drawn.",
  node:
    "A crash loses only what was not on the disk yet. A computer that loses power may also lose what was " +
    "written but not flushed; there is no button for that. A frozen node gets its whole backlog at once when " +
    "it continues.",
  messages:
    "One message is one arrow. Between tabs, several share a frame, in lanes, with flow control, over " +
    "channels that repeat what was lost, so a message is hardly ever lost without its link. Pings and gossip " +
    "are not drawn until you ask for them.",
  hints:
    "No node in the cluster sees all hints; each knows only its own. The age of a hint counts from what is " +
    "still in the trace. For each key and target there is one hint, however many writes it has.",
  beliefs:
    "This shows the beliefs of all nodes at one moment, which no node in the cluster could do. Two rings with " +
    "the same number have the same checksum; if two differ, the table does not show how.",
  plan:
    "Keys and bytes are those on the disks at this moment. Writes continue while data moves, so in the end " +
    "there are a few more. The partitions are exact, or the plan is refused because the ring has changed.",
  trace:
    "The last 50,000 records are kept, and long labels are cut. The order of cause and effect is exact; two " +
    "records that know nothing of each other are ordered by the world's clock.",
  world:
    "Delays are drawn evenly from a range, and each message is lost or not by itself, while real networks " +
    "lose several in a row. Callers use random nodes and do not wait for each other.",
  carts:
    "There are two shoppers. One who has read several versions merges them as an observed-remove set, as the shop " +
    "does. R and W are lowered to the number of nodes that a shopper can reach.",
  tables:
    "There is one table, with one value for each key. A write to the bucket reads first, so that it replaces " +
    "what it saw. Only this page can tell that an answer is old, because it sees both halves; a caller cannot. " +
    "Each voter is shown as it sees itself, with the end of its log.",
};
