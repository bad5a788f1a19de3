<!-- Links to tasks, as cards. Each card has the student's progress. -->
<script lang="ts">
  import type { TaskLink } from "./task-links.ts";

  let { links, id, isNumbered = false }: { links: readonly TaskLink[]; id: string; isNumbered?: boolean } = $props();

  const WORDS = { new: "", begun: "Started", done: "✓ Done" } as const;
</script>

<ol data-testid={id}>
  {#each links as { id, title, href, about, state }, i (href)}
    <li>
      <a class="card tight" {href} data-lesson={state && id} data-state={state}>
        <span class="serif lead">
          {#if isNumbered}<span class="number">{i + 1}</span>{/if}
          {title}
        </span>
        {#if about !== undefined}<span class="soft small">{about}</span>{/if}
        {#if state !== undefined && state !== "new"}<span class="state small">{WORDS[state]}</span>{/if}
      </a>
    </li>
  {/each}
</ol>

<style>
  ol {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--tile, 17rem)), 1fr));
    gap: var(--gap-s);
  }
  li {
    display: grid;
  }
  a {
    align-content: start;
    color: var(--ink);
    text-decoration: none;
  }
  a:hover {
    border-color: var(--act);
  }
  .lead {
    line-height: 1.25;
  }
  .number {
    margin-right: 0.25rem;
    color: var(--act);
  }
  .state {
    font-weight: 600;
    color: var(--act);
  }
</style>
