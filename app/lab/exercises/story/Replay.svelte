<!-- The history in a replay's text, which may come from anybody. With `plan` and `steer`, it can be steered. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import type { Plan } from "../nodes/plan.ts";
  import type { SteerRequest, Steered } from "../steer.ts";
  import { decodeReplay } from "./replay-link.ts";
  import Steering from "./Steering.svelte";
  import type { Story } from "./story.ts";
  import StoryView from "./StoryView.svelte";

  interface Props {
    text: string;
    /** For a projector. */
    big?: boolean;
    actions?: Snippet<[Story]>;
    /** The verdict's `history.plan`. */
    plan?: Plan | undefined;
    /** Calls `steer` with the code that made this history. */
    steer?: ((request: SteerRequest) => Promise<Steered>) | undefined;
  }
  let { text, big = false, actions, plan, steer }: Props = $props();

  const story = $derived(decodeReplay(text));
</script>

{#if story === undefined}
  <p class="card fault" role="alert">
    This history cannot be opened: it was truncated or modified, or comes from a newer version of Tabring. Checking the
    code again gives a new one.
  </p>
{:else}
  {#key story}
    {#if plan !== undefined && steer !== undefined}
      <Steering {story} {big} {actions} {plan} {steer} />
    {:else}
      <StoryView {story} {big} {actions} />
    {/if}
  {/key}
{/if}
