<script lang="ts">
  import { NoTableError, type Store } from "tabring";
  import { reactiveQuery } from "tabring/svelte";
  import { createPlaces, placesOf, TRIP } from "./club.ts";

  const { store, readonly, name }: { store: Store; readonly: boolean; name: string } = $props();
  const places = $derived(placesOf(store));
  const taken = $derived(reactiveQuery(store, places, TRIP.name));
  const isMissing = $derived(taken.error instanceof NoTableError);
  const disabled = $derived(taken.state !== "live" || name === "");

  // Creating a table needs a connection, so doing it at every start would fail on each offline visit.
  $effect(() => {
    if (isMissing && !readonly) void createPlaces(store);
  });

  async function take(place: number) {
    const { written, item } = await places.put({ trip: TRIP.name, place, name }, { if: "absent" });
    // A double click fails the condition too, but then the place is already the user's.
    if (!written && item?.name !== name) throw new Error(`${item?.name ?? "Somebody"} took place ${place} first.`);
  }
  const giveUp = (place: number) => places.delete({ trip: TRIP.name, place }, { if: { name } });
</script>

<section aria-label="Sign-up sheet">
  <h2>{TRIP.name}</h2>
  <ul>
    {#each TRIP.places as place (place)}
      {@const holder = taken.current.find((item) => item.place === place)?.name}
      {@const verb = holder ? "Give up" : "Take"}
      <li>
        <span>{place}. {holder ?? (taken.state === "live" ? "Free" : "Unknown")}</span>
        {#if !readonly && (!holder || holder === name)}
          <button aria-label="{verb} place {place}" {disabled} onclick={() => (holder ? giveUp(place) : take(place))}>
            {verb}
          </button>
        {/if}
      </li>
    {/each}
  </ul>
  {#if taken.state === "loading" || isMissing}
    <small>Loading …</small>
  {:else if taken.state === "offline"}
    <p class="warning">{taken.error?.message ?? "The sheet may be out of date. Signing up needs a connection."}</p>
  {:else if !readonly && name === ""}
    <small>Enter your name above to sign up.</small>
  {/if}
</section>
