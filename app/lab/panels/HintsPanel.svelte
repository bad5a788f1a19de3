<!--
  All undelivered hints: which node keeps which write for which other node, since when, and how often it
  tried to deliver it.
-->
<script lang="ts">
  import { hintsOwed } from "../model/views/hints-owed.ts";
  import { count } from "../../shared/words.ts";
  import { spanWords } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";

  /** More hints are counted, but not drawn. */
  const SHOWN = 60;

  let { session }: { session: LabSession } = $props();

  const scene = $derived(session.scene);
  const counted = $derived(scene.nodes.flatMap(({ id }) => scene.world.viewOf(id)?.hints ?? []));
  const total = $derived(counted.reduce((sum, hint) => sum + hint.count, 0));
  const owed = $derived(hintsOwed(scene.world.trace, scene.nodes));
  const shown = $derived(owed.slice(0, SHOWN));
</script>

<p data-testid="lab-hints" data-count={total}>
  {#if total === 0}
    No node keeps a hint, a write for a node that was away.
  {:else}
    {count(total, "hint")} {total === 1 ? "is" : "are"} kept: writes for nodes that were away.
  {/if}
</p>
{#if total !== owed.length}
  <p class="small soft">
    According to the trace, {count(owed.length, "hint")} {owed.length === 1 ? "is" : "are"} on the disks; the number
    above leaves out nodes that are not running.
  </p>
{/if}
{#each new Set(shown.map(({ keeper }) => keeper)) as keeper (keeper)}
  {const name = $derived(session.nameOf(keeper))}
  {const hints = $derived(shown.filter((hint) => hint.keeper === keeper))}
  <section class="stack">
    <h2 class="minor">{nodeLabel(name)} keeps</h2>
    <ul class="boxes">
      {#each hints as { target, key, keptAt, tries, triedAt } (`${target} ${key}`)}
        <li>
          <button
            class="box"
            aria-pressed={session.key === key}
            onclick={() => (session.key = key)}
            data-hint="{name} {session.nameOf(target)} {key}"
            data-tries={tries}
          >
            <strong>for {session.labelOf(target)}</strong>
            <code>{key}</code>
            <span class="small numbers">for {spanWords(scene.now - keptAt)}</span>
            <span class="small numbers">
              {triedAt === undefined
                ? "not tried yet"
                : `tried ${count(tries, "time")}, last ${spanWords(scene.now - triedAt)} ago`}
            </span>
          </button>
        </li>
      {/each}
    </ul>
  </section>
{/each}
{#if owed.length > SHOWN}<p class="small soft">And {owed.length - SHOWN} more.</p>{/if}
<p class="small soft">
  When an owner is away, a fallback keeps the write on its disk, and delivers it when it hears the owner again. An owner
  and its fallback count as one copy.
</p>

<style>
  .boxes {
    display: flex;
    flex-wrap: wrap;
    gap: var(--gap-s);
  }
  .box {
    display: grid;
    justify-items: start;
    gap: 0.1rem;
    text-align: start;
    border-color: var(--heed);
    background: var(--heed-paper);
    color: var(--heed);
  }
</style>
