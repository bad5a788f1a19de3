/**
 * The channel on which the labs and the tabs of one cluster in this browser talk.
 * `app/lab/model/tabs/tab-reports.ts` defines the messages.
 */

export function openLabChannel(cluster: string): BroadcastChannel {
  return new BroadcastChannel(`tabring-lab-${cluster}`);
}
