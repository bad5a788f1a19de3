<!-- The course, one of its units, a lesson or an assignment in the bench, or a teacher's table of answers. -->
<script lang="ts">
  import Bench from "./bench/Bench.svelte";
  import TeacherAnswers from "./assignments/TeacherAnswers.svelte";
  import { assignmentNamed } from "./assignments/index.ts";
  import AssignmentCard from "./assignments/AssignmentCard.svelte";
  import CoursePage from "./course/CoursePage.svelte";
  import UnitPage from "./course/UnitPage.svelte";
  import { unitNamed } from "./course/units.ts";
  import { lessonNamed } from "./lessons/index.ts";
  import LessonPage from "./lessons/LessonPage.svelte";
  import { keptProgress } from "./lessons/progress.ts";
  import type { LabPlace } from "./place.ts";

  let { place }: { place: Extract<LabPlace, { page: "lessons" | "unit" | "lesson" | "assignment" }> } = $props();

  const unit = $derived(place.page === "unit" ? unitNamed(place.id) : undefined);
  const lesson = $derived(place.page === "lesson" ? lessonNamed(place.id) : undefined);
  const assignment = $derived(place.page === "assignment" ? assignmentNamed(place.id) : undefined);
</script>

{#if place.page === "assignment" && assignment !== undefined}
  {#if place.answers}
    <TeacherAnswers {assignment} seed={place.seed} />
  {:else}
    {const exercise = $derived({ assignment, seed: place.seed, posed: assignment.pose(place.seed) })}
    <Bench {exercise}>
      {#snippet card(session)}<AssignmentCard {session} {...exercise} />{/snippet}
    </Bench>
  {/if}
{:else}
  {#await keptProgress() then progress}
    {#if lesson !== undefined}
      {const predicted = $derived((progress[lesson.id] ?? []).slice(0, lesson.rounds.length))}
      <LessonPage {lesson} {predicted} />
    {:else if unit !== undefined}
      <UnitPage {unit} {progress} />
    {:else}
      <CoursePage {progress} missing={place.page === "lessons" ? undefined : place.id} />
    {/if}
  {/await}
{/if}

<style>
  /* The card of a lesson or an assignment. */
  :global(.task legend) {
    margin-bottom: var(--gap-s);
    font-weight: 600;
  }
  :global(.task label) {
    padding: 0.25rem 0.75rem;
    border: 1px solid var(--line);
    border-radius: var(--round);
    color: var(--ink) !important;
    font-size: var(--text) !important;
    cursor: pointer;
  }
  :global(.task .outcome) {
    padding-left: var(--gap);
    border-left: 3px solid var(--act);
  }
</style>
