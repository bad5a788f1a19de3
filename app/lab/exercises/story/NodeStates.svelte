<!-- The variables and the disk of each node after a step, with what the step changed. -->
<script lang="ts">
  import NodeName from "../../../components/NodeName.svelte";
  import { NODE_MARKS } from "../../../components/node-marks.ts";
  import { type Entry, type Story, stateAt } from "./story.ts";

  let { story, current }: { story: Story; current: number } = $props();
</script>

{#snippet entries(list: readonly Entry[], isDisk: boolean)}
  {#each list as { name, value, was } (name)}
    <li class:changed={was}>
      <code>
        {#if isDisk}<span class="disk">disk</span>{/if}
        <b>{name}</b>
        {value ?? "is gone"}
        {#if value !== undefined && was?.value !== undefined}<span class="soft was">was {was.value}</span>{/if}
      </code>
    </li>
  {/each}
{/snippet}

{#each story.nodes as name, node (node)}
  {@const { isDown, variables, disk } = stateAt(story, current, node)}
  <div class="node" data-node={name} data-acts={story.steps[current]!.states.some((state) => state.node === node)}>
    <NodeName {name} mark={node % NODE_MARKS} />
    <ul class="breaks">
      {#if isDown}<li class="bad">Crashed</li>{/if}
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
  li {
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
  .was {
    display: block;
  }
</style>
