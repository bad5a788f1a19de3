<!-- The colour and the letter of a node, within a line of text. -->
<script lang="ts">
  import { nodeLabel } from "../lab/node-label.ts";
  import { NODE_COLOURS } from "./node-marks.ts";

  let { name, mark }: { name: string; mark: number } = $props();
</script>

<b style:border-color={NODE_COLOURS[mark]} data-name={name} data-colour={mark}>{nodeLabel(name)}</b>

<style>
  b {
    display: inline-block;
    min-width: 1.7em;
    padding: 0 0.25em;
    border: 0.22em solid;
    border-radius: 1em;
    background: var(--card);
    color: var(--ink);
    line-height: 1.25;
    text-align: center;
  }
</style>
