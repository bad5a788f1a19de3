/** The binary encoding of pings, probes, gossip and the views of light clients. */

import { LOAD_LEVEL_MAX, SLOW_NAMED_MAX } from "../../core/dynamo/load/load.ts";
import { MEMBERS_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type {
  GossipDigest,
  GossipEntry,
  GossipNews,
  GossipVersions,
  LightHello,
  LoadNews,
  Ping,
  Pong,
  Probe,
  ProbeReply,
  ViewReply,
  ViewRequest,
} from "../../core/dynamo/protocol/message.ts";
import {
  boolean,
  byte,
  checked,
  choice,
  type Field,
  type Fields,
  list,
  message,
  optional,
  struct,
  uint,
  uint32,
  when,
} from "./fields.ts";
import { inNodeOrder, NODE_BYTES, nodeId, request, ring, sortedNodeIds } from "./values.ts";
import { buckets, claims, clusterParameters, clusterState, members } from "./view-fields.ts";

const sequence = uint("a sequence number");
const senderEpoch = uint("the sender's epoch");
/** Hand-written for speed, because every link sends pings and pongs constantly. */
export const ping: Field<Ping> = {
  write(encoder, message) {
    sequence.write(encoder, message.sequence);
    senderEpoch.write(encoder, message.epoch);
  },
  read: (decoder) => ({ kind: "ping", sequence: sequence.read(decoder), epoch: senderEpoch.read(decoder) }),
};
export const pong: Field<Pong> = {
  write(encoder, message) {
    sequence.write(encoder, message.sequence);
    senderEpoch.write(encoder, message.epoch);
  },
  read: (decoder) => ({ kind: "pong", sequence: sequence.read(decoder), epoch: senderEpoch.read(decoder) }),
};
export const probe = message<Probe>("probe", { sequence, target: nodeId });
export const probeReply = message<ProbeReply>("probe-reply", {
  sequence,
  target: nodeId,
  alive: boolean("whether a node is alive"),
});

export const gossipDigest = message<GossipDigest>("gossip-digest", {
  ring: optional("whether there is a ring", ring),
});

type Versions = Omit<GossipVersions, "kind">;
const versions: Fields<Versions> = {
  members: inNodeOrder(
    list(
      "members",
      MEMBERS_MAX,
      NODE_BYTES + 2,
      struct<Versions["members"][number]>({
        node: nodeId,
        incarnation: uint("an incarnation", 1),
        version: uint("the version of a member", 1),
      }),
    ),
    ({ node }) => node,
  ),
  claims: optional("whether there are claims", uint32("the digest of the claims")),
  buckets: optional("whether there are buckets", uint32("the digest of the buckets")),
};
export const gossipVersions = message<GossipVersions>("gossip-versions", versions);

type News = NonNullable<ViewReply["news"]>;
const news: Fields<News> = {
  parameters: clusterParameters,
  members,
  claims: optional("whether there are claims", claims),
  buckets: optional("whether there are buckets", buckets),
  state: clusterState,
};
export const gossipNews = message<GossipNews>("gossip-news", {
  ...news,
  wanted: sortedNodeIds("wanted nodes"),
  wantsClaims: boolean("whether claims are wanted"),
  wantsBuckets: boolean("whether buckets are wanted"),
});
export const gossipEntry = message<GossipEntry>("gossip-entry", {
  parameters: clusterParameters,
  members,
  known: struct(versions),
});

export const loadNews = message<LoadNews>("load-news", {
  entries: inNodeOrder(
    list(
      "loads of members",
      MEMBERS_MAX,
      NODE_BYTES + 3,
      struct<LoadNews["entries"][number]>({
        node: nodeId,
        stamp: uint("the stamp of a load", 1),
        level: checked(byte("a level of load"), (level) =>
          level > LOAD_LEVEL_MAX ? `a level of load is ${level}` : undefined,
        ),
        slow: checked(sortedNodeIds("slow nodes"), (slow) =>
          slow.length > SLOW_NAMED_MAX ? `more than ${SLOW_NAMED_MAX} slow nodes` : undefined,
        ),
      }),
    ),
    ({ node }) => node,
  ),
});

export const lightHello = message<LightHello>("light-hello", {});

export const viewRequest = message<ViewRequest>("view-request", {
  request,
  digest: optional("whether there is a ring", ring),
  known: optional("whether there are versions", struct(versions)),
});

export const viewReply = message<ViewReply>("view-reply", {
  request,
  digest: ring,
  outcome: choice("the outcome of a question about the view", ["same", "differs", "news", "busy", "unknown"]),
  news: when(({ outcome }) => outcome === "news", struct(news), undefined),
});
