/** The statistics of all members, individually and merged. This lazy chunk is loaded at the first call. */

import type { ClusterStatistics } from "../api.ts";
import { plainCopy } from "../../base/plain-copy.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { StatisticsCollector } from "../../core/dynamo/statistics/cluster-statistics.ts";
import { NO_STATISTICS, balanceOf, figuresOf, mergeStatistics } from "../../core/dynamo/statistics/statistics.ts";
import type { Driver } from "../../host/driver/driver.ts";
import { SURVEY_MESSAGES } from "../../host/wire/statistics-messages.ts";

export async function clusterStatistics(
  driver: Driver,
  timeoutMs: Millis | undefined,
  signal: AbortSignal | undefined,
): Promise<ClusterStatistics> {
  const { members, silent } = await driver.survey(StatisticsCollector, SURVEY_MESSAGES, timeoutMs, signal);
  const { view } = driver;
  const capacityOf = (node: NodeId) => (view === undefined ? 0 : (memberOf(view, node)?.capacity ?? 0));
  return plainCopy({
    members: members.map(({ node, statistics }) => ({ node, figures: figuresOf(statistics) })),
    silent,
    merged: figuresOf(members.map(({ statistics }) => statistics).reduce(mergeStatistics, NO_STATISTICS)),
    balance: balanceOf(members.map((member) => ({ ...member, capacity: capacityOf(member.node) }))),
  });
}
