<!-- A paragraph in which text between backticks is code. -->
<script lang="ts">
  let { text }: { text: string } = $props();
</script>

<p>
  {#each text.split("`") as part, i (i)}
    {#if i % 2 === 0}{part}{:else}<code>{part}</code>{/if}
  {/each}
</p>
