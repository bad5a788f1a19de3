<!-- The variables and the disk of each node after a step, with what the step changed. -->
<script lang="ts">
  import NodeName from "../../../components/NodeName.svelte";
  import { NODE_MARKS } from "../../../components/node-marks.ts";
  import { tersely } from "./labels.ts";
  import { type Entry, type Story, stateAt } from "./story.ts";

  let { story, current }: { story: Story; current: number } = $props();

  const isOrWasSet = ({ value, was }: Entry) => value !== "undefined" || was?.value !== undefined;
</script>

{#snippet entries(list: readonly Entry[], isDisk: boolean)}
  {#each list.filter(isOrWasSet) as { name, value, was } (name)}
    <li class={{ changed: was }}>
      <code title={value}>
        {#if isDisk}<span class="disk">disk</span>{/if}
        <b>{name}</b>
        {value === undefined ? "is gone" : tersely(value)}
        {#if value !== undefined && was?.value !== undefined}<span class="soft">was {tersely(was.value)}</span>{/if}
      </code>
    </li>
  {/each}
{/snippet}

{#each story.nodes as name, node (node)}
  {const { isDown, isLost, variables, disk } = $derived(stateAt(story, current, node))}
  <div class="node" data-node={name} data-acts={story.steps[current]!.states.some((state) => state.node === node)}>
    <NodeName {name} mark={node % NODE_MARKS} />
    <ul class="breaks">
      {#if isDown}<li class="bad">{isLost ? "Lost for good" : "Crashed"}</li>{/if}
      {@render entries(variables, false)}
      {@render entries(disk, true)}
      {#if !isDown && variables.length + disk.length === 0}<li class="soft">Nothing stored</li>{/if}
    </ul>
  </div>
{/each}

<style>
  .node {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: var(--gap-s);
    align-items: start;
    padding: 0.4em 0;
    border-top: 1px solid var(--line);
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 0.1em 0.4em;
  }
  li {
    min-width: 0;
    padding: 0.1em 0.3em;
    border-radius: 0.25em;
    line-height: 1.3;
  }
  code {
    font-size: 0.95em;
  }
  .changed {
    background: var(--heed-paper);
    box-shadow: inset 2px 0 var(--heed);
  }
  .disk {
    padding: 0 0.25em;
    border: 1px solid;
    border-radius: 0.25em;
    color: var(--act);
    font-size: 0.9em;
  }
</style>
