/** Waits for the voters of the tables, in tests with real tabs. */

import { expect } from "@playwright/test";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Tab } from "./tabs.ts";

/** Waits until the tabs agree on a leader and each tab reaches all `wanted.votes` votes. Returns the leader. */
export async function seated(tabs: readonly Tab[], wanted: { votes: number; leader?: NodeId }): Promise<NodeId> {
  let { leader } = wanted;
  await expect(async () => {
    const views = await Promise.all(tabs.map(async (tab) => (await tab.status())?.tables));
    leader = wanted.leader ?? views[0]?.leader;
    expect(leader).toBeDefined();
    expect(
      views.map((view) => [view?.leader, view?.reached.reduce((sum, { votes }) => sum + votes, 0), view?.missing]),
    ).toEqual(tabs.map(() => [leader, wanted.votes, []]));
  }).toPass({ timeout: 60_000, intervals: [100] });
  return leader!;
}
