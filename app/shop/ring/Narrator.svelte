<!-- One sentence about what has just happened, with its lesson, and buttons to see earlier happenings again. -->
<script lang="ts">
  import { fragmentOfPlace } from "../../lab/place.ts";
  import { LESSONS, type Narration } from "./narration.ts";
  import type { Story } from "./story.svelte.ts";

  let { story, narration }: { story: Story; narration: Narration | undefined } = $props();
</script>

<div class={{ fault: narration?.isFailure }}>
  <button class="plain" aria-label="Earlier event" aria-disabled={!story.hasEarlier} onclick={() => story.step(-1)}>
    ‹
  </button>
  <p role="status" data-testid="ring-sentence">
    {#if narration !== undefined}
      {narration.sentence}
      <a href={fragmentOfPlace({ page: "lesson", id: narration.lesson })} target="_blank" rel="noopener">
        <span class="unseen">Lesson, in a new tab:</span>
        {LESSONS[narration.lesson]}
      </a>
    {/if}
  </p>
  <button class="plain" aria-label="Later event" aria-disabled={!story.hasLater} onclick={() => story.step(1)}>
    ›
  </button>
</div>

<style>
  div {
    display: grid;
    grid-template-columns: auto 1fr auto;
    align-items: center;
    /* The controls below stay in place when the sentence changes. */
    min-height: 3.75rem;
    border-block: 1px solid var(--line);
    font-size: clamp(0.8125rem, 2.3vw, 1rem);
    line-height: 1.3;
    text-align: center;
  }
  button {
    width: 2rem;
    font-size: var(--title);
  }
  [aria-disabled="true"] {
    color: var(--line);
    pointer-events: none;
  }
  a {
    white-space: nowrap;
  }
</style>
