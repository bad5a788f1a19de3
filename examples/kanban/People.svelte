<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Store } from "tabring";
  import { presence } from "tabring/presence";
  import { reactive } from "tabring/svelte";

  const { store }: { store: Store } = $props();
  const here = untrack(() => presence(store, { name: "" }));
  const people = reactive(here.people);
  // The name is stored under the device, so that it is the same in all of a browser's tabs.
  const names = untrack(() => store.bucket<string>("names"));
  const stored = reactive(names.live());
  // A light client's `device` can change just after it has opened, so it cannot be the key of a live value.
  const name = $derived(stored.current.find(({ key }) => key === here.device)?.value ?? "");
  $effect(() => here.set({ name }));
  onDestroy(() => here.leave());
</script>

<div class="people">
  <small>You</small>
  <input
    aria-label="Your name"
    placeholder="Your name"
    maxlength="40"
    value={name}
    onchange={(event) => names.put(here.device, event.currentTarget.value.trim())}
  />
  <ul aria-label="Also here">
    {#each people.current as { device, state } (device)}<li>{state.name || "Somebody"}</li>{/each}
  </ul>
  {#if people.current.length === 0}<small>Nobody else is here.</small>{/if}
</div>
