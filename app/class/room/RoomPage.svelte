<!-- The page of the shared cluster. A student controls a node here; anyone else learns how to start a class. -->
<script lang="ts">
  import { desk } from "../desk.svelte.ts";
  import RoomNode from "./RoomNode.svelte";

  // These are derived so that a change of the student's name does not reconnect the page.
  const store = $derived(desk.student?.store);
  const id = $derived(desk.student?.id);
</script>

<svelte:head>
  <title>The room is the ring · Tabring</title>
</svelte:head>

<main class="stack">
  {#if store !== undefined && id !== undefined}
    <h1 class="unseen">The room is the ring</h1>
    {#key store}
      {#key id}<RoomNode {store} {id} />{/key}
    {/key}
  {:else if desk.pupil !== undefined}
    <h1>The room is the ring</h1>
    <p class="card" role="status">Connecting to your class…</p>
  {:else}
    <h1>The room is the ring</h1>
    <p class="lead">An activity for a class: every student’s device controls one node of a cluster.</p>
    <ol class="snug">
      <li>The projector shows the cluster with everyone’s name, and one cart that the class shares.</li>
      <li>The teacher cuts the room in two. Both halves keep changing the cart.</li>
      <li>The teacher heals the network, and the class finds the conflict and merges it.</li>
    </ol>
    <p>
      To run it, press “Teach a class” on the start page, let the students join, and choose “The room is the ring” as
      the task. If you are a student, join with the code on the projector.
    </p>
    <div class="row">
      <a class="button" href="#/">Go to the start page</a>
      <a class="button plain" href="#/join">Join a class</a>
    </div>
  {/if}
</main>

<style>
  main {
    grid-template-columns: minmax(0, 1fr);
    max-width: 38rem;
    margin: 0 auto;
    padding: var(--gap);
  }
  ol {
    padding-left: 1.5em;
    list-style: decimal;
  }
</style>
