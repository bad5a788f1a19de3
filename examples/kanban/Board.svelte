<script lang="ts">
  import { untrack } from "svelte";
  import { type Store, knownClusters, renameCluster } from "tabring";
  import { undoHistory } from "tabring/crdt";
  import { reactive } from "tabring/svelte";
  import CardForm from "./CardForm.svelte";
  import { CARD_OPTIONS, type Item } from "./cards.ts";
  import Columns from "./Columns.svelte";
  import Files from "./Files.svelte";
  import People from "./People.svelte";
  import Share from "./Share.svelte";
  import Undo from "./Undo.svelte";

  // The parent mounts this component anew for each store.
  const props: { store: Store } = $props();
  const store = untrack(() => props.store);
  const { cluster } = store.invite;
  const history = undoHistory();
  const cards = history.track(store.bucket("cards", CARD_OPTIONS));
  const list = reactive(cards.live());
  const safety = reactive(store.safety);
  const boards = reactive(knownClusters({ remembered: true, live: true }));
  const name = $derived(boards.current.find((board) => board.cluster === cluster)?.name ?? "Untitled");
  const isMissing = $derived(
    list.current.length === 0 && ["loading", "waiting", "deleted"].includes(safety.current.state),
  );
  let editing = $state.raw<Item>();

  async function rename(input: HTMLInputElement) {
    if (input.value.trim() === "") input.value = name;
    else await renameCluster(cluster, input.value.trim());
  }
</script>

<svelte:head>
  <title>{name}</title>
</svelte:head>

<header>
  <nav class="row">
    <a href="#/">‹ Boards</a>
    <Undo {history} />
    <Share {store} {name} />
  </nav>
  <input class="title" aria-label="Board name" value={name} maxlength="200" onchange={(e) => rename(e.currentTarget)} />
  <p role="status" data-state={safety.current.state}>{safety.current.text}</p>
  {#if !isMissing}<People {store} />{/if}
  {#if list.error}<p role="alert">{list.error.message}</p>{/if}
  {#each list.unreadable as { key, error } (key)}<p role="alert">A card cannot be shown. {error.message}</p>{/each}
</header>
{#if !isMissing && list.state !== "loading"}
  <Columns {cards} entries={list.current} edit={(item: Item) => (editing = item)} />
  <div class="footer">
    <small>Drag a card to move it. On a touch screen, hold it first. On a keyboard, lift it with Space.</small>
    <Files {store} {name} />
  </div>
{/if}
{#if editing}<CardForm {cards} item={editing} onclose={() => (editing = undefined)} />{/if}
