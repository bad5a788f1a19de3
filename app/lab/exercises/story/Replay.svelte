<!-- The failing history in a replay's text, which may come from anybody. `big` is for a projector. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import { decodeReplay } from "./replay-link.ts";
  import type { Story } from "./story.ts";
  import StoryView from "./StoryView.svelte";

  let { text, big = false, actions }: { text: string; big?: boolean; actions?: Snippet<[Story]> } = $props();

  const story = $derived(decodeReplay(text));
</script>

{#if story === undefined}
  <p class="card fault" role="alert">
    This history cannot be opened: it was truncated or modified, or comes from a newer version of Tabring. Checking the
    code again gives a new one.
  </p>
{:else}
  {#key story}<StoryView {story} {big} {actions} />{/key}
{/if}
