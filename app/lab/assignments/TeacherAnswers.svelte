<!--
  Shows an assignment's answers in a browser that teaches a class, and tells everybody else where teachers find them.
  This keeps the answers from being one URL parameter away. It is not access control, since anybody can start a class.
-->
<script lang="ts">
  import { taughtClasses } from "../../class/taught.ts";
  import { fragmentOfPlace } from "../place.ts";
  import AnswersTable from "./AnswersTable.svelte";
  import type { Assignment } from "./assignment.ts";

  let { assignment, seed }: { assignment: Assignment; seed: number } = $props();
</script>

<svelte:head>
  <title>Answers: {assignment.title} · Tabring Lab</title>
</svelte:head>

{#await taughtClasses() then classes}
  {#if classes.length > 0}
    <AnswersTable {assignment} />
  {:else}
    <main class="stack article" data-testid="answers-withheld">
      <header class="stack">
        <p class="brand"><a href="#/lab/lessons">Tabring Lab</a></p>
        <h1>The answers are for teachers</h1>
      </header>
      <div class="card stack">
        <p>You can check your own answer to “{assignment.title}” at any time. A wrong answer gets a hint.</p>
        <p>
          <a class="button" href={fragmentOfPlace({ page: "assignment", id: assignment.id, seed, answers: false })}>
            Open the assignment
          </a>
        </p>
      </div>
      <p class="soft">
        If you are the teacher, open this link in the browser in which you teach your class. Your class page also shows
        the solution of the current task. <a href="#/">Go to the start page</a>
      </p>
    </main>
  {/if}
{/await}
