<!-- The buttons with which a student steers. -->
<script lang="ts">
  import type { Move } from "../nodes/plan.ts";
  import type { ChoiceGroup } from "./choices.ts";

  let { groups, make }: { groups: readonly ChoiceGroup[]; make: (move: Move) => void } = $props();

  const messages = $derived(groups.filter(({ about }) => about === "message"));
  /** The node whose rarer moves are shown. */
  let expanded = $state<string>();

  function usual({ choices }: ChoiceGroup): ChoiceGroup["choices"] {
    return choices.filter(({ move: { kind } }, i) =>
      kind === "request" ? i < 2 : kind !== "tear" && kind !== "retry" && kind !== "destroy",
    );
  }
</script>

{#snippet row(group: ChoiceGroup)}
  {const { about, title, detail, choices } = $derived(group)}
  {const isExpanded = $derived(expanded === title)}
  <div class="group {about}" role="group" aria-label={about === "node" ? `Node ${title}` : `${title} ${detail}`}>
    <p class="breaks">
      <b>{title}</b>
      {#if about === "message"}<code>{detail}</code>{/if}
    </p>
    <div class="choices">
      {#if about === "node" && detail !== ""}<span class="bad">{detail}</span>{/if}
      {#each isExpanded ? choices : usual(group) as { label, move }, i (i)}
        <button class="breaks" onclick={() => make(move)}>{label}</button>
      {/each}
      {#if usual(group).length < choices.length}
        <button class="plain" aria-expanded={isExpanded} onclick={() => (expanded = isExpanded ? undefined : title)}>
          {isExpanded ? "Less" : "More"}
        </button>
      {/if}
    </div>
  </div>
{/snippet}

{#each groups.filter(({ about }) => about !== "message") as group (group.title)}{@render row(group)}{/each}
<p class="soft heading">{messages.length === 0 ? "No message is in flight." : "In flight, the newest first:"}</p>
{#each messages as group, i (i)}{@render row(group)}{/each}

<style>
  .group {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 0.2rem 0.5rem;
    align-items: baseline;
    padding: 0.3rem 0;
    border-top: 1px solid var(--line);
    line-height: 1.3;
  }
  .message {
    grid-template-columns: minmax(0, 1fr);
  }
  .choices {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
    align-items: baseline;
  }
  .heading {
    margin-top: var(--gap-s);
  }
  button {
    padding: 0 0.45em;
    font-size: 0.93em;
    font-weight: 500;
  }
  @media (pointer: fine) {
    button {
      min-height: 1.65rem;
    }
  }
</style>
