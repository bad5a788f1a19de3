<script lang="ts">
  import { type DndEvent, SOURCES, TRIGGERS, dndzone } from "svelte-dnd-action";
  import { fromAction } from "svelte/attachments";
  import type { Entry } from "tabring";
  import { edited, positionAt, sortedByPosition } from "tabring/crdt";
  import CardText from "./CardText.svelte";
  import { COLUMNS, type Card, type Cards, type Column, type Item, newKey } from "./cards.ts";

  // Animations measure every card of a column, which is too slow for a board with hundreds of cards.
  const DRAGGING = { flipDurationMs: 0, delayTouchStart: 200, dropTargetStyle: {}, dropTargetClasses: ["target"] };
  const { cards, entries, edit }: { cards: Cards; entries: readonly Entry<Card>[]; edit: (item: Item) => void } =
    $props();
  const itemOf = ({ key, value, revived }: Entry<Card>): Item => ({ id: key, card: value, revived });
  const sorted = $derived(sortedByPosition(entries, ({ value }) => value.place.position).map(itemOf));
  const stored = $derived(COLUMNS.map((column) => sorted.filter(({ card }) => card.place.column === column)));
  /** What the columns show during a drag. Other people's changes wait, so that no card moves under the pointer. */
  let dragged = $state.raw<Item[][]>();
  /** While the keyboard has lifted a card, Tab must lead straight to the next column, so all controls are inert. */
  let inert = $state(false);
  const titles = $state(COLUMNS.map(() => ""));

  const placeIn = (column: Column, others: Item[], index?: number) => {
    const positions = others.map(({ card }) => card.place.position);
    return { column, position: positionAt(positions, index) };
  };

  function onDrag(at: number, { items, info }: DndEvent<Item>) {
    inert = info.source === SOURCES.KEYBOARD && info.trigger === TRIGGERS.DRAG_STARTED;
    dragged =
      info.trigger === TRIGGERS.DRAG_STOPPED
        ? undefined
        : (dragged ?? stored).map((old, i) => (i === at ? items : old));
  }

  async function onDrop(at: number, { items, info: { id, trigger } }: DndEvent<Item>) {
    dragged = undefined;
    const index = items.findIndex((item) => item.id === id);
    if (trigger !== TRIGGERS.DROPPED_INTO_ZONE || stored[at]![index]?.id === id) return;
    const { card } = items[index]!;
    const others = items.filter((item) => item.id !== id);
    await cards.update(id, edited(card, { ...card, place: placeIn(COLUMNS[at]!, others, index) }));
  }

  async function add(at: number) {
    const card = { title: titles[at]!.trim(), notes: "", place: placeIn(COLUMNS[at]!, stored[at]!) };
    titles[at] = "";
    await cards.put(newKey(), card);
  }
</script>

<main class="columns">
  {#each dragged ?? stored as items, at (at)}
    {const column = $derived(COLUMNS[at])}
    <section>
      <h2>{column} <small>{stored[at]!.length}</small></h2>
      <form class="row" method="dialog" {inert} onsubmit={() => add(at)}>
        <input
          bind:value={titles[at]}
          aria-label="New card in {column}"
          placeholder="Add a card"
          required
          pattern=".*\S.*"
        />
        {#if titles[at]?.trim()}<button>Add</button>{/if}
      </form>
      <ul
        aria-label={column}
        {@attach fromAction(dndzone<Item>, () => ({ items, ...DRAGGING }))}
        onconsider={(event: CustomEvent<DndEvent<Item>>) => onDrag(at, event.detail)}
        onfinalize={(event: CustomEvent<DndEvent<Item>>) => onDrop(at, event.detail)}
      >
        {#each items as item (item.id)}
          <li class="card" aria-label={item.card.title}>
            <div {inert}><CardText {cards} {item} /></div>
            <button aria-label="Edit {item.card.title}" {inert} onclick={() => edit(item)}>Edit</button>
          </li>
        {/each}
      </ul>
    </section>
  {/each}
</main>
