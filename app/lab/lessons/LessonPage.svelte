<!-- A lesson: its subject, large, and its card. "Explore" opens the bench on the same world. -->
<script lang="ts">
  import { untrack } from "svelte";
  import Bench from "../bench/Bench.svelte";
  import type { Panel } from "../panels/panels.ts";
  import type { LabSession } from "../session.svelte.ts";
  import Subject from "../subjects/Subject.svelte";
  import { type Lesson, type Step, subjectOf } from "./lesson.ts";
  import LessonCard from "./LessonCard.svelte";

  let { lesson, predicted }: { lesson: Lesson; predicted: readonly string[] } = $props();

  let index = $state(untrack(() => predicted.length));
  let step = $state<Step>(untrack(() => index) === 0 ? "intro" : "predict");
  let lessonCard = $state<{ restore(): void }>();

  const isOver = $derived(index === lesson.rounds.length);
  const phase = $derived(isOver || step === "compare" ? "answered" : step === "do" ? "playing" : "asking");
  // The lesson's own panel may show the answer, so it does not open by itself beside a question.
  const firstPanel = $derived(phase === "asking" ? "node" : (lesson.panel as Panel));
</script>

<Bench {lesson} {predicted} {firstPanel} onreturn={() => lessonCard?.restore()}>
  {#snippet subject(session: LabSession)}
    <Subject {session} subject={subjectOf(lesson, index, session.scene.world, phase)} />
  {/snippet}
  {#snippet card(session, big)}
    <LessonCard {session} {lesson} {big} bind:index bind:step bind:this={lessonCard} />
  {/snippet}
</Bench>
