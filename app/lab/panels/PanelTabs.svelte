<!-- The panel groups, and the tabs of the open group. The arrow keys move through all panels. -->
<script lang="ts">
  import { PLACES, PURPOSES, type Panel } from "./panels.ts";

  interface Props {
    /** The panels that this world has, with their labels. */
    labels: ReadonlyMap<Panel, string>;
    panel: Panel;
    /** Opens a panel and focuses its tab. */
    open: (panel: Panel) => void;
  }
  let { labels, panel = $bindable(), open }: Props = $props();

  const places = $derived(PLACES.map(([word, all]) => ({ word, panels: all.filter((name) => labels.has(name)) })));
  const here = $derived(places.find(({ panels }) => panels.includes(panel))!);

  function onkeydown(event: KeyboardEvent): void {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const all = places.flatMap(({ panels }) => panels);
    open(all.at((all.indexOf(panel) + step) % all.length)!);
  }
</script>

<div class="aside">
  <div class="places" role="group" aria-label="Places">
    {#each places as { word, panels } (word)}
      <button aria-pressed={word === here.word} data-place={word} onclick={() => (panel = panels[0]!)}>{word}</button>
    {/each}
  </div>
  <div class="tabs" role="tablist" aria-label="Panels">
    {#each here.panels as name (name)}
      {const isOpen = $derived(panel === name)}
      <button
        id="tab-{name}"
        role="tab"
        aria-selected={isOpen}
        aria-controls="panel"
        tabindex={isOpen ? 0 : -1}
        onclick={() => (panel = name)}
        {onkeydown}
      >
        {labels.get(name)}
      </button>
    {/each}
  </div>
  <p class="small soft">{PURPOSES[panel]}</p>
</div>

<style>
  .places,
  .tabs {
    display: flex;
    flex-wrap: wrap;
  }
  button {
    min-width: var(--touch);
    padding: 0 var(--gap-s);
    border-color: transparent;
    background: none;
    font-size: 0.875em;
  }
  .places {
    border-radius: var(--round);
    background: var(--line);
  }
  .places button {
    flex: auto;
    padding: 0;
  }
  .places [aria-pressed="true"] {
    border-color: var(--act);
    background: var(--card);
  }
  .tabs {
    margin-bottom: 0.25rem;
    color: var(--soft);
  }
  [aria-selected="true"] {
    border-radius: 0;
    color: var(--ink);
    box-shadow: inset 0 -3px 0 var(--act);
  }
</style>
