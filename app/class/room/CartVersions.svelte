<!-- Versions of the shared cart, each with its last writer. Books that are missing from a sibling stand out. -->
<script lang="ts">
  import { type Version, booksIn } from "./room-messages.ts";

  let { versions }: { versions: readonly Version[] } = $props();

  const isInAll = (book: Version["books"][number]) => versions.every(({ books }) => books.includes(book));
</script>

<ul class="snug">
  {#each versions as version (version.number)}
    <li data-side={version.side} data-testid="room-version">
      <p class="writer breaks">
        V{version.number} by <bdi>{version.by}</bdi>{version.side === undefined ? "" : `, ${version.side} side`}
      </p>
      <p>
        {#each booksIn([version]) as book, i (book)}
          {i > 0 ? ", " : ""}{#if isInAll(book)}{book}{:else}<strong>{book}</strong>{/if}
        {:else}
          No books
        {/each}
      </p>
    </li>
  {/each}
</ul>

<style>
  li {
    padding-left: 0.6em;
    border-left: 0.3em solid var(--side, var(--ink));
    line-height: 1.3;
  }
  .writer {
    color: var(--side, var(--ink));
    font-weight: 600;
  }
</style>
