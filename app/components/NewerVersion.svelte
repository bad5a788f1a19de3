<!-- A notice shown when the server or another tab has a newer version of this page. -->
<script lang="ts">
  import type { Store } from "../../src/client/api.ts";
  import { watchBuilds } from "../state/newer-build.ts";

  let { store }: { store: Store | undefined } = $props();

  let where = $state<"server" | "tab">();

  let isOutdated = $state(false);

  $effect(() => {
    if (store?.status.outdated) isOutdated = true;
    return store?.on("outdated", () => (isOutdated = true));
  });

  $effect(() => {
    if (store === undefined || store.status.state === "closed") return;
    const stop = new AbortController();
    watchBuilds(store, stop.signal, (found) => queueMicrotask(() => (where = where === "server" ? where : found)));
    return () => stop.abort();
  });
</script>

{#if where !== undefined || isOutdated}
  <div class="card heed row spread" role="alert" data-testid="newer-version" data-where={where}>
    <p>
      <strong>This page is out of date.</strong>
      {#if where === "server"}
        The server has a new version.
      {:else if where === "tab"}
        Another tab runs a newer version. A reload gets it once this page’s server has it and answers.
      {:else}
        It cannot reach the newer version until you reload.
      {/if}
      Your changes are kept.
    </p>
    <button class="primary" onclick={() => location.reload()}>Reload</button>
  </div>
{/if}
