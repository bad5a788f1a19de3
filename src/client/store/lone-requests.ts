/** Decides whether `store.get`, `put` and `delete` may continue with one of two servers. */

import type { GetOptions, PutOptions, Store } from "../api.ts";
import { bucketOf } from "../../core/dynamo/membership/buckets.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import { hasReadSoleServer, soleServerOf } from "../../core/dynamo/membership/sole-server.ts";
import { defaultParameters } from "../../core/dynamo/protocol/config.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";

const QUORUMS = ["r", "w", "pr", "pw", "dw"] as const;

/** The server that stands for both, if no other node is reachable and the application has chosen no quorum. */
export function loneServerFor(
  store: Pick<Store, "preferenceList">,
  view: View | undefined,
  key: Key,
  options: Partial<Record<keyof (GetOptions & PutOptions), unknown>>,
): NodeId | undefined {
  const sole = view && soleServerOf(view);
  if (!sole || view.parameters.r !== defaultParameters.r || view.parameters.w !== defaultParameters.w) return undefined;
  const own = bucketOf(view.buckets, key)?.properties;
  if (QUORUMS.some((name) => (options[name] ?? own?.[name]) !== undefined)) return undefined;
  const list = store.preferenceList(key);
  const holders = list.flatMap(({ node, role }) => (role === "fallback" ? [] : node));
  const isAlone = list.every(({ node, reachable }) => reachable === (node === sole));
  return hasReadSoleServer(view, holders, () => isAlone) ? sole : undefined;
}
