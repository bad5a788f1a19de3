<!-- The list of `svelte.ts`. It reads a live list through `reactive`, or else as a Svelte store. -->
<script lang="ts">
  import type { Entry, Live } from "tabring";
  import { reactive } from "tabring/svelte";
  import type { Card } from "../inputs.ts";
  import { labelOf } from "./view-jobs.ts";

  const { live, isBare }: { live: Live<readonly Entry<Card>[]>; isBare: boolean } = $props();
  const view = $derived(isBare ? undefined : reactive(live));
  const bare = $derived(isBare ? live : undefined);
</script>

{#each view?.current ?? $bare ?? [] as { key, value } (key)}
  <li id={key}>{labelOf(value)}</li>
{/each}
