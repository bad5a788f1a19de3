<!--
  Lists the unreachable voters that the rare book's table needs. If they are permanently gone, offers a recovery and
  explains what it may lose.
-->
<script lang="ts">
  import type { RecoveryPlan } from "../../src/client/api.ts";
  import type { NoMajorityError } from "../../src/base/errors.ts";
  import type { ClusterState } from "../state/cluster.svelte.ts";
  import type { RareBookState } from "../state/rare-book.svelte.ts";
  import { errorWords, isServer } from "../shared/words.ts";
  import TabNames from "./TabNames.svelte";

  let { rare, cluster, votes }: { rare: RareBookState; cluster: ClusterState; votes: NoMajorityError } = $props();

  const MOMENT = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

  let plan = $state.raw<RecoveryPlan>();
  let error = $state.raw<unknown>();
  let isBusy = $state(false);

  const sum = (seats: NoMajorityError["missing"]): number => seats.reduce((all, seat) => all + seat.votes, 0);
  const total = $derived(sum(votes.reached) + sum(votes.missing));
  const missing = $derived(votes.missing.map(({ node }) => node));
  const isShort = $derived(sum(votes.reached) < votes.needed && missing.length > 0);
  const lacksServer = $derived(cluster.nodes.some((info) => isServer(info) && missing.includes(info.node)));
  /** After a deliberate network partition, the other tabs are still running and may be selling the book. */
  const isOnPurpose = $derived((cluster.status?.faults.length ?? 0) > 0);

  function priceOf({ mayLose, lastWallMs }: RecoveryPlan): string {
    switch (mayLose) {
      case "nothing":
        return "Enough votes answer again. There is nothing to decide.";
      case "unless-they-went-on":
        return "No sale is lost, unless the missing ones went on selling.";
      case "after-last-entry":
        return `Sales after ${MOMENT.format(lastWallMs)} may be lost.`;
      case "anything":
        return "The record of sales that is left is damaged, so any sale may be lost.";
      case "everything":
        return "No record of sales is left here. All sales are lost, and copy 1 is on the shelf again.";
    }
  }

  async function attempt(work: () => Promise<RecoveryPlan | void>): Promise<void> {
    if (isBusy) return;
    isBusy = true;
    error = undefined;
    try {
      plan = (await work()) ?? undefined;
    } catch (refusal) {
      plan = undefined;
      error = refusal;
    }
    isBusy = false;
    rare.wake();
  }
</script>

<div class="card heed snug small" data-testid="rare-votes" data-missing={[...missing].sort().join(" ")}>
  <p role="status">
    {#if isShort}
      <strong>This tab cannot reach {total === 1 ? "the only voter" : "a majority"}.</strong>
      {#if total > 1}A sale needs {votes.needed} votes of {total}, and this tab reaches {sum(votes.reached)}.{/if}
      Missing: <TabNames {cluster} nodes={missing} />.
      {#if isOnPurpose}
        Press “Heal” to reach them again.
      {:else if lacksServer}
        Check this device’s connection, or start the server again.
      {:else}
        To bring a tab back, open this shop’s link in the browser where it was.
      {/if}
    {:else}
      The voters did not answer in time. This tab keeps asking.
    {/if}
  </p>
  {#if isShort && !isOnPurpose && cluster.invite.grant === undefined}
    <button
      data-testid="rare-plan"
      aria-expanded={plan !== undefined}
      onclick={() => (plan === undefined ? attempt(() => rare.planRecovery()) : (plan = undefined))}
    >
      They are gone for good…
    </button>
    {#if plan !== undefined}
      {const shown = $derived(plan)}
      <p role="status" data-testid="rare-price" data-may-lose={plan.mayLose}>
        {#if plan.isNeeded}<strong>The price of going on (a recovery):</strong>{/if}
        {priceOf(plan)}
        {#if plan.isNeeded}A copy whose sale is lost can be sold a second time. Carts are not affected.{/if}
      </p>
      {#if plan.isNeeded}
        <button class="danger" data-testid="rare-recover" onclick={() => attempt(() => rare.recover(shown))}>
          Go on without them
        </button>
      {/if}
    {/if}
  {/if}
  {#if error !== undefined}<p class="bad" role="alert">{errorWords(error)}</p>{/if}
</div>
