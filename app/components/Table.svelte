<!-- A table that scrolls if it is too wide. Its children are the rows. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import type { HTMLTableAttributes } from "svelte/elements";
  import Scroll from "./Scroll.svelte";

  interface Props extends HTMLTableAttributes {
    label: string;
    caption?: string | Snippet;
    /** The headings; "" for a column that has none. */
    columns: readonly (string | Snippet)[];
    /** Gives all digits in the rows the same width. */
    numbers?: boolean;
  }
  let { label, caption, columns, numbers = false, children, ...attributes }: Props = $props();
</script>

{#snippet show(content: string | Snippet)}
  {#if typeof content === "string"}{content}{:else}{@render content()}{/if}
{/snippet}

<Scroll {label}>
  <table {...attributes}>
    {#if caption !== undefined}
      <caption>
        {@render show(caption)}
      </caption>
    {/if}
    <thead>
      <tr>
        {#each columns as column, i (i)}
          {#if column === ""}<td></td>{:else}<th scope="col">{@render show(column)}</th>{/if}
        {/each}
      </tr>
    </thead>
    <tbody class={{ numbers }}>
      {@render children?.()}
    </tbody>
  </table>
</Scroll>
