<script lang="ts">
  import { linkedStore } from "tabring/svelte";
  import Board from "./Board.svelte";
  import Boards from "./Boards.svelte";
  import { notice, tell } from "./notice.svelte.ts";

  const board = linkedStore({ remember: true });
</script>

{#if board.current}
  {#key board.current}<Board store={board.current} />{/key}
{:else if board.state === "opening"}
  <p role="status">Loading…</p>
{:else}
  <Boards linked={board} />
{/if}

<div aria-live="polite">
  {#if notice.text}
    <p class="notice row" role={notice.isError ? "alert" : undefined}>
      {notice.text} <button onclick={() => tell("")}>OK</button>
    </p>
  {/if}
</div>
