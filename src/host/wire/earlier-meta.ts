/**
 * Reads a node's stored state in the formats of releases up to 0.6.0, and converts it to today's. Every node converts a
 * view in the same way, so members that had equal views before an upgrade still have equal views.
 *
 *   1  `incarnation view? unopened*`, where the view has no buckets
 *   2  the view has buckets
 *   3  `caught-up* buffering` follow, and a bucket can be buffered
 *   4  members have a profile
 *   5  `age* fence?` follow
 */

import { type BucketEntry, bucketNamed, mergeNameOf } from "../../core/dynamo/membership/buckets.ts";
import { type ClusterState, mergeState } from "../../core/dynamo/membership/cluster-state.ts";
import { ACQUAINTANCES, type Departure, type Member, type View } from "../../core/dynamo/membership/membership.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import { MEMBERS_MAX, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { generationAges, optionalFence } from "./fence-fields.ts";
import type { Field } from "./fields.ts";
import { type Decoder, bytesLeft, readBoolean, readByte, readChoice, readCount, readUint } from "./primitives.ts";
import { caughtUp } from "./repair-messages.ts";
import { NODE_BYTES, nodeId, partitions } from "./values.ts";
import {
  bucketList,
  buckets,
  claims,
  clusterParameters,
  readMemberHead,
  readProfile,
  readTokens,
} from "./view-fields.ts";

export const earlierMeta = (format: number): Pick<Field<NodeMeta>, "read"> => ({
  read(decoder) {
    const incarnation = readUint(decoder, "the incarnation", 1);
    const view = readBoolean(decoder, "whether there is a view") ? readView(decoder, format) : undefined;
    const unopened = partitions.read(decoder, undefined);
    // Some builds before 0.1.0 wrote the logs under format 2.
    const hasLogs = format >= 3 || (format === 2 && bytesLeft(decoder) > 0);
    const logs = hasLogs ? caughtUp.read(decoder, undefined) : [];
    const buffering = (format >= 3 && readBoolean(decoder, "whether writes are acknowledged from memory")) || undefined;
    const ages = format >= 5 ? generationAges.read(decoder, undefined) : [];
    const fence = format >= 5 ? optionalFence.read(decoder, undefined) : undefined;
    const meta = { incarnation, view, unopened, buffering, ...(fence && { fence }) };
    return { ...meta, ...(logs.length > 0 && { caughtUp: logs }), ...(ages.length > 0 && { ages }) };
  },
});

const unbufferedBuckets = bucketList({ write() {}, read: () => false });

function readView(decoder: Decoder, format: number): View {
  const cluster = { parameters: clusterParameters.read(decoder) };
  const length = readCount(decoder, "members", MEMBERS_MAX, NODE_BYTES);
  const members = Array.from({ length }, () => readMember(decoder, cluster.parameters, format));
  const view = { ...cluster, members, claims: claims.read(decoder, cluster) };
  const entries = format === 1 ? [] : (format === 2 ? unbufferedBuckets : buckets).read(decoder, cluster);
  const state = mergeState(undefined, stateIn(entries));
  const isBucket = ({ name }: BucketEntry) => !Object.values(STATE_ENTRIES).includes(name);
  return { ...view, buckets: entries.filter(isBucket), ...(state && { state }) };
}

function readMember(decoder: Decoder, parameters: ClusterParameters, format: number): Member {
  const head = readMemberHead(decoder, parameters);
  readByte(decoder, "the oldest protocol of a member");
  const protocol = readByte(decoder, "the newest protocol of a member");
  const hidden = readBoolean(decoder, "whether a member is hidden");
  const departure = readDeparture(decoder, head.node);
  const tokens = readTokens(decoder, parameters);
  const profile = format >= 4 ? readProfile(decoder) : undefined;
  const isServer = head.capacity > 0 ? head.zone.startsWith("keeper:") : head.zone === "seed";
  // From protocol 4 on, the version encoded the acquaintance. A member without tables may have missed their creation.
  const acquaintance = protocol >= 4 ? ACQUAINTANCES[head.version % 3]! : protocol === 3 ? "acquainted" : "newcomer";
  const member = { ...head, isServer, acquaintance, hidden, tokens };
  return { ...member, ...(departure && { departure }), ...(profile && { profile }) };
}

/** Only a member itself could decide to leave, so "leaving" by another node meant dormant. */
function readDeparture(decoder: Decoder, node: NodeId): Departure | undefined {
  const standing = readChoice(decoder, "a departure", [undefined, "leaving", "left", "removed"] as const);
  if (standing === undefined) return undefined;
  const [by, at] = [nodeId.read(decoder), readUint(decoder, "the time of a departure")];
  return { standing: standing === "leaving" && by !== node ? "dormant" : standing, by, at };
}

/** The cluster's state was stored as bucket entries with these names. */
const STATE_ENTRIES = {
  merge: "$merge",
  restart: "$tabring-started",
  soleServer: "$tabring-sole-server",
  forgetting: "$tabring-forget-after",
  begun: "$tabring-begun",
  generation: "$tabring-generation",
  floor: "$tabring-floor",
  purge: "$tabring-purge",
};

function stateIn(entries: readonly BucketEntry[]): ClusterState {
  /** An entry's numbers, apart from its version, were the name of its merge, separated by hyphens. */
  const entry = (part: keyof typeof STATE_ENTRIES) => {
    const found = bucketNamed(entries, STATE_ENTRIES[part]);
    const numbers =
      mergeNameOf(found?.properties.policy ?? "siblings")
        ?.split("-")
        .map(Number) ?? [];
    return found && { head: { version: found.version, setBy: found.setBy }, numbers };
  };
  const versionOf = (part: keyof typeof STATE_ENTRIES) => entry(part)?.head.version ?? 0;
  const [restart, sole, forgetting, purge] = [
    entry("restart"),
    entry("soleServer"),
    entry("forgetting"),
    entry("purge"),
  ];
  const [count] = purge?.numbers ?? [];
  return {
    merge: entry("merge")?.head,
    restart: restart && { ...restart.head, restored: restart.numbers[0] ?? 0, rolledBack: restart.numbers[1] ?? 0 },
    soleServer: sole && {
      ...sole.head,
      isAlone: sole.head.version % 2 === 1,
      historyFrom: sole.numbers[0] ?? Infinity,
    },
    forgetting: forgetting && { ...forgetting.head, afterMs: forgetting.numbers[0] || Infinity },
    horizon: entry("begun") && {
      begun: versionOf("begun"),
      generation: versionOf("generation"),
      floor: versionOf("floor"),
    },
    // A server's report had the version after that of the request.
    purge:
      purge &&
      (count === undefined
        ? { asked: purge.head.version, unpurged: undefined }
        : { asked: purge.head.version - 1, unpurged: { server: purge.head.setBy, count } }),
  };
}
