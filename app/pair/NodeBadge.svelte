<!-- A node's letter in a circle of its colour. The parent sets the size with `font-size`. -->
<script lang="ts">
  import type { NodeName } from "./network.ts";
  import { colourOf } from "./node-colour.ts";

  let { node }: { node: NodeName } = $props();
</script>

<span style:border-color={colourOf(node)}>{node}</span>

<style>
  span {
    display: inline-grid;
    place-items: center;
    width: 2em;
    height: 2em;
    border: 0.22em solid;
    border-radius: 50%;
    background: var(--card);
    font-family: var(--sans);
    font-weight: 700;
    line-height: 1;
  }
</style>
