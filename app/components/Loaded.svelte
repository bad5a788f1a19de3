<!-- Renders a lazily loaded part of the page, with messages for the loading and failed states. -->
<script lang="ts" generics="Given extends Record<string, unknown>">
  import type { Component } from "svelte";

  type Props = { code: Promise<{ default: Component<Given> }>; props: Given; waiting?: string; failed: string };
  let { code, props, waiting, failed }: Props = $props();
</script>

{#await code}
  {#if waiting !== undefined}<p role="status">{waiting}</p>{/if}
{:then { default: Part }}
  <Part {...props} />
{:catch}
  <p role="alert">{failed} Reload the page when the server is back.</p>
{/await}

<style>
  p {
    padding: var(--gap-l) var(--gap);
    text-align: center;
  }
</style>
