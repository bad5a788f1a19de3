<!-- What one node holds: its copy of the cart or its conflicting versions, their vector clocks, and any hints. -->
<script lang="ts">
  import { count } from "../shared/words.ts";
  import { BOOKS, type ClusterState, TITLES, booksIn, clocksAt, returningBooks, versionsAt } from "./cluster-state.ts";
  import { type NodeName, isCutOff } from "./network.ts";
  import NodeBadge from "./NodeBadge.svelte";
  import type { Action } from "./page-cluster.ts";

  let { node, cluster, act }: { node: NodeName; cluster: ClusterState; act: (action: Action) => void } = $props();

  const versions = $derived(versionsAt(cluster, [node]));
  const isAlone = $derived(isCutOff(node, cluster.cuts));
  const hints = $derived(cluster.hints[node]);
  const clocks = $derived(clocksAt(cluster, node));
  const returned = $derived(cluster.merge?.rule === "union" ? returningBooks(cluster.merge.versions) : []);
</script>

<section class={["card", { fault: isAlone }]} aria-label="Node {node}" data-node={node}>
  <header>
    <h2><span class="word">Node</span> <NodeBadge {node} /></h2>
    {#if !cluster.isReady}
      <span class="small soft">Starting…</span>
    {:else if isAlone}
      <span class="small bad">Cut off</span>
    {:else if versions.length > 1}
      <span class="small conflict">Conflict</span>
    {/if}
  </header>
  {#if versions.length > 1}
    <ul class="versions" aria-label={count(versions.length, "version")}>
      {#each versions as cart, i (cart)}
        <li class="heed" data-version>
          <span class="small"><span class="word">Written at {cart.by}</span> <code>{clocks[i]}</code></span>
          <b>
            {booksIn(cart)
              .map((book) => TITLES[book])
              .join(", ") || "Empty cart"}
          </b>
        </li>
      {/each}
    </ul>
  {:else}
    <ul>
      {#each BOOKS as book (book)}
        {const isHeld = $derived(versions[0]?.items.has(book) === true)}
        {const isBack = $derived(isHeld && returned.includes(book))}
        {const verb = $derived(isHeld ? "Remove" : "Add")}
        <li>
          <button
            class={["book", book, { held: isHeld, heed: isBack }]}
            data-held={isHeld ? book : undefined}
            aria-label="{verb} {TITLES[book]}{isBack ? ' (came back)' : ''} at {node}"
            onclick={() => act({ kind: isHeld ? "remove" : "add", node, book })}
          >
            <span class="cover"></span>
            <span class="verb">{verb}</span>
            <span class="title">
              {TITLES[book]}
              {#if isBack}<span class="conflict small">came back</span>{/if}
            </span>
          </button>
        </li>
      {/each}
    </ul>
  {/if}
  <footer class="soft">
    {#if clocks.length === 1}
      <span><span class="word">Vector clock</span> <code>{clocks[0]}</code></span>
    {/if}
    {#if hints.length > 0}
      <span class="conflict">
        {hints.length === 1 ? "Hint" : "Hints"} for {hints.join(", ")}<span class="word">&nbsp;(no fallback)</span>
      </span>
    {/if}
  </footer>
</section>

<style>
  section {
    display: grid;
    grid-template-rows: auto 1fr auto;
    gap: var(--gap-s);
    min-width: 0;
    padding: 0.75rem;
  }
  section.fault {
    border-style: dashed;
  }
  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
  }
  h2 {
    font-size: var(--text);
  }
  ul {
    display: grid;
    grid-auto-rows: 1fr;
    gap: 0.25rem;
    min-height: calc(3 * var(--touch) + 0.5rem);
  }
  .conflict {
    color: var(--heed);
    font-weight: 600;
  }
  .versions li {
    display: grid;
    align-content: center;
    padding: 0.125rem var(--gap-s);
    border-width: 1px;
    border-style: solid;
    border-radius: var(--round);
    line-height: 1.25;
  }
  .book {
    display: grid;
    grid-template: "cover title verb" / auto 1fr auto;
    align-items: center;
    column-gap: var(--gap-s);
    width: 100%;
    height: 100%;
    padding: 0 var(--gap-s);
    border-style: dashed;
    background: none;
    color: var(--soft);
    font-weight: 400;
    line-height: 1.15;
    text-align: left;
  }
  .held {
    border: 1px solid var(--soft);
    background: var(--card);
    color: var(--ink);
    font-weight: 700;
  }
  .held.heed {
    border: 2px solid var(--heed);
    background: var(--heed-paper);
  }
  .emma {
    --cloth: #a8503c;
  }
  .ulysses {
    --cloth: #5673a6;
  }
  .walden {
    --cloth: #7d7a33;
  }
  .cover {
    grid-area: cover;
    width: 1.25rem;
    height: 1.75rem;
    border: 1px dashed var(--soft);
    border-radius: 1px 4px 4px 1px;
  }
  .held .cover {
    border: 0;
    background: linear-gradient(90deg, rgb(0 0 0 / 30%) 18%, transparent 18%), var(--cloth);
  }
  .title {
    grid-area: title;
  }
  .title .conflict {
    display: block;
  }
  .verb {
    grid-area: verb;
    color: var(--act);
    font-size: var(--small);
    font-weight: 600;
  }
  footer {
    display: grid;
    align-content: start;
    min-height: 2.6em;
    font-size: var(--small);
    line-height: 1.3;
  }
  @media (max-width: 44rem) {
    section {
      gap: 0.25rem;
      padding: 0.3rem;
      font-size: 0.875rem;
    }
    h2 {
      font-size: var(--small);
    }
    .word {
      position: absolute;
      width: 1px;
      height: 1px;
      overflow: hidden;
      clip-path: inset(50%);
    }
    .book {
      grid-template: "cover title" "cover verb" / auto 1fr;
      align-content: center;
      column-gap: 0.3rem;
      padding: 0 0.3rem;
    }
    .title .conflict {
      display: none;
    }
    .verb,
    footer {
      font-size: 0.75rem;
    }
  }
</style>
