<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { inviteLink, type Store } from "tabring";
  import { presence } from "tabring/presence";
  import { reactive } from "tabring/svelte";
  import Cards from "./Cards.svelte";
  import Photos from "./Photos.svelte";
  import Sheet from "./Sheet.svelte";
  import { cardsOf, READER } from "./club.ts";

  const { store }: { store: Store } = $props();
  // This only hides the controls. The members refuse a guest's writes, whatever its page does.
  const readonly = $derived(store.status.guest !== undefined);
  const cards = $derived(reactive(cardsOf(store).live()));
  const unspread = $derived(reactive(store.unspread));
  let name = $state(sessionStorage.getItem("name") ?? "");
  let guestLink = $state("");

  const here = untrack(() => presence(store, { name }));
  const others = reactive(here.others);
  // A guest chooses its own state, but cannot forge `author`, so it cannot pose as a member.
  const names = $derived(others.current.map(({ author, state }) => (author ? "a guest" : state.name || "a member")));
  $effect(() => {
    here.set({ name });
    sessionStorage.setItem("name", name);
  });
  onDestroy(() => here.leave());

  async function inviteGuests() {
    await store.setRole("reader", READER);
    guestLink = inviteLink(await store.grant({ role: "reader", expiresMs: 90 * 86_400_000 }), location.href).href;
  }
</script>

<div class="people">
  {#if readonly}
    <strong>You are a guest, and can only read.</strong>
  {:else}
    <label class="row">Your name <input maxlength="40" autocomplete="given-name" bind:value={name} /></label>
  {/if}
  <span>{names.length > 0 ? `Also here: ${names.join(", ")}` : "You see nobody else here."}</span>
  <span role="status" class:warning={cards.state === "offline"}>
    {cards.error?.message ??
      { loading: "Connecting …", live: "Connected.", offline: "Offline: you may miss changes." }[cards.state]}
    {#if unspread.current > 0}Your changes are saved here, and wait to be sent.{/if}
  </span>
</div>

<Cards {store} {readonly} />
<div class="columns">
  <Photos {store} {readonly} />
  <Sheet {store} {readonly} name={name.trim()} />
</div>

<!-- Light clients, such as phones on plain HTTP, cannot issue grants. -->
{#if store.status.role === "member"}
  <div class="column">
    {#if guestLink}
      <label>
        Guest link, valid for 90 days
        <input readonly value={guestLink} {@attach (input: HTMLInputElement) => input.select()} />
      </label>
    {:else}
      <button onclick={inviteGuests}>Create a read-only link</button>
    {/if}
  </div>
{/if}
