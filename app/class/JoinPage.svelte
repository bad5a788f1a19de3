<!-- The landing page of a class link. A student enters a name or picks one that this browser remembers. -->
<script lang="ts">
  import Bookshelf from "../components/Bookshelf.svelte";
  import type { Invite } from "../shared/invite.ts";
  import NameForm from "./NameForm.svelte";
  import { PUPILS_PER_BROWSER_MAX } from "./pupil.ts";
  import { type Seat, knownSeats, newSeat } from "./seats.ts";

  let { invite, sit }: { invite: Invite; sit: (seat: Seat) => void } = $props();

  let all = $state.raw<readonly Seat[]>([]);
  const known = $derived(all.filter((seat) => seat.invite.cluster === invite.cluster));
  const hasGroups = $derived(new Set(known.map(({ group }) => group?.id)).size > 1);
  void knownSeats().then((seats) => (all = seats));
</script>

<svelte:head>
  <title>Join the class · Tabring</title>
</svelte:head>

<main class="stack article">
  <header class="stack">
    <Bookshelf />
    <h1>Join the class</h1>
  </header>
  {#if known.length > 0}
    <div class="snug">
      {#each known as seat, i (seat.pupil.id)}
        <button class={["breaks", { primary: i === 0 }]} data-testid="pupil-continue" onclick={() => sit(seat)}>
          Continue as {seat.pupil.name}{#if hasGroups && seat.group}, {seat.group.name}{/if}
        </button>
      {/each}
    </div>
  {/if}
  {#if invite.grant !== undefined && known.length >= PUPILS_PER_BROWSER_MAX}
    <p class="card heed">
      This browser has no room for another student. Use another device, or press “Forget” on
      <a href="#/">the start page</a>.
    </p>
  {:else}
    <NameForm
      label={known.length > 0 ? "Somebody else? Your name" : "Your name"}
      action="Join"
      primary={known.length === 0}
      named={(name: string, number: string) => sit(newSeat(invite, name, number))}
    />
  {/if}
  <p class="soft">
    {invite.grant === undefined
      ? "Your teacher and your class can see this name and your answers."
      : "Your name appears on your teacher’s screen. Your answers go only to your teacher."}
    A first name is enough.
  </p>
</main>

<style>
  main {
    max-width: 28rem;
  }
</style>
