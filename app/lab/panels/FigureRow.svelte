<!-- A table row: a heading followed by numeric cells. -->
<script lang="ts">
  import type { HTMLAttributes } from "svelte/elements";

  type Props = HTMLAttributes<HTMLTableRowElement> & { heading: string; cells: readonly (string | number)[] };
  let { heading, cells, ...attributes }: Props = $props();
</script>

<tr {...attributes}>
  <th scope="row">{heading}</th>
  {#each cells as cell, i (i)}<td>{cell}</td>{/each}
</tr>
