<!-- For tests and the manual: a component that uses each function of `tabring/svelte`. -->
<script lang="ts">
  import type { Store } from "../../api.ts";
  import { reactive, reactiveQuery, reactiveStatus } from "../../../svelte.ts";

  const { store, show }: { store: Store; show: string } = $props();
  let limit = $state(2);

  const status = $derived(reactiveStatus(store));
  const note = $derived(reactive(store.bucket<string>("notes").live(show)));
  const seats = $derived(reactiveQuery<{ seat: number }>(store, "seats", show, { limit }));
</script>

<h1>{status.current.state} {note.state} {note.current}</h1>
{#if seats.error}
  <p>{seats.error.message}</p>
{:else if seats.state === "loading" && seats.current.length === 0}
  <p>Loading …</p>
{:else}
  <p>{seats.current.map(({ seat }) => seat).join()}</p>
  {#if seats.hasMore}<button onclick={() => (limit += 2)}>More</button>{/if}
{/if}
