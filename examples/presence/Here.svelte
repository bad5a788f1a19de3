<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Store } from "tabring";
  import { presence } from "tabring/presence";

  const { store }: { store: Store } = $props();
  const here = untrack(() => presence(store, { name: "", typing: false }));
  const others = here.others;
  let pause: ReturnType<typeof setTimeout> | undefined;
  onDestroy(() => {
    clearTimeout(pause);
    here.leave();
  });

  function type(name: string): void {
    here.set({ name, typing: true });
    clearTimeout(pause);
    pause = setTimeout(() => here.set({ typing: false }), 2_000);
  }
</script>

<label>
  Your name
  <input oninput={(event) => type(event.currentTarget.value)} onblur={() => here.set({ typing: false })} />
</label>
<ul>
  {#each $others as { node, state } (node)}
    <li>{state.name || "A guest"} <small>{state.typing ? "is typing …" : "is here"}</small></li>
  {:else}
    <li><small>Nobody else is here.</small></li>
  {/each}
</ul>
