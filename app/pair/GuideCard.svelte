<!-- The guide: where the story stands, and one prominent button that takes the next step. -->
<script lang="ts">
  import { type Offer, STAGES, type Step } from "./guide.ts";

  type Props = {
    step: Step;
    isWaiting: boolean;
    follow: (offer: Offer) => void;
    /** What the button offers after the last step. */
    ending: { readonly label: string; readonly go: () => void };
  };
  let { step, isWaiting, follow, ending }: Props = $props();

  let primary: HTMLButtonElement | undefined;

  const { stage, title, text, next, alternative } = $derived(step);
  const position = $derived([...STAGES, "came-back", "stayed-removed"].indexOf(stage));
</script>

<section class={["card", { heed: stage === "came-back" }]} aria-label="Guide" data-testid="try-guide">
  <ol class="small" aria-label="Steps">
    {#each STAGES as name, index (name)}
      <li class={{ done: index < position }} aria-current={index === position ? "step" : undefined}>{name}</li>
    {/each}
  </ol>
  <div class="words" role="status">
    <h2>{title}</h2>
    <p>{text}</p>
  </div>
  <!-- One element for all steps, and never `disabled`, so that it keeps the keyboard focus. -->
  <div class="offers">
    <button
      bind:this={primary}
      class="primary"
      aria-disabled={isWaiting}
      onclick={() => (next === undefined ? ending.go() : follow(next))}
    >
      {next?.label ?? ending.label}
    </button>
    {#if alternative !== undefined}
      <!-- This button disappears with its step, so it passes the focus on. -->
      <button class="plain" onclick={() => (follow(alternative), primary?.focus())}>{alternative.label}</button>
    {/if}
  </div>
</section>

<style>
  section {
    display: grid;
    gap: var(--gap);
    padding: 1.5rem;
  }
  ol {
    display: grid;
    grid-auto-columns: 1fr;
    grid-auto-flow: column;
    gap: 0.25rem;
    color: var(--soft);
  }
  li {
    border-top: 4px solid var(--line);
  }
  .done {
    border-color: var(--act);
  }
  li[aria-current] {
    border-color: var(--ink);
    color: var(--ink);
    font-weight: 700;
  }
  /* Room for the longest text, so that the button stays under the pointer from step to step. */
  .words {
    min-height: 11.5rem;
  }
  .offers {
    display: grid;
    gap: 0.25rem;
  }
  .primary {
    min-height: 3.5rem;
    line-height: 1.2;
  }
  .primary[aria-disabled="true"] {
    cursor: progress;
  }
  @media (max-width: 60rem) {
    section {
      gap: 0.375rem;
      padding: 0.625rem 0.75rem;
    }
    ol {
      font-size: 0.75rem;
    }
    h2 {
      font-size: var(--lead);
    }
    .words {
      min-height: 6.25rem;
      font-size: 0.875rem;
      line-height: 1.35;
    }
    .offers {
      grid-template-columns: 3fr;
      grid-auto-columns: 2fr;
      grid-auto-flow: column;
    }
    .primary {
      min-height: 3rem;
    }
    .plain {
      padding: 0;
      font-size: var(--small);
      line-height: 1.2;
    }
  }
</style>
