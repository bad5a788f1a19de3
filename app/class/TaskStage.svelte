<!-- The drawing of one round, as the students see it. When the answer is revealed, the round's events play in it. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { Calls } from "../lab/model/tables/calls.ts";
  import type { LabWorld } from "../lab/model/worlds/world.ts";
  import { assignmentNamed } from "../lab/assignments/index.ts";
  import { lessonNamed } from "../lab/lessons/index.ts";
  import { pictureOf, subjectOf } from "../lab/lessons/lesson.ts";
  import { labPlaceIn } from "../lab/place.ts";
  import { LabSession } from "../lab/session.svelte.ts";
  import Subject from "../lab/subjects/Subject.svelte";
  import type { Phase } from "../lab/subjects/subject.ts";

  let { place, round, isRevealed }: { place: string; round: number; isRevealed: boolean } = $props();

  let hasBegun = $state(false);
  const { session, moves, picture, subject } = untrack(staged);
  const phase = $derived(!hasBegun ? "asking" : session.performing ? "playing" : "answered");
  onDestroy(() => session.pause());

  function staged() {
    const at = labPlaceIn(place)!;
    if (at.page === "assignment") {
      const posed = assignmentNamed(at.id)!.pose(at.seed);
      const { key, without, valueWords } = posed;
      return {
        session: LabSession.forLesson({ ...posed, rounds: [] }, 0, Calls),
        moves: posed.task.moves,
        subject: () => undefined,
        picture: (isAsking: boolean) => ({ key, drawing: { without: isAsking ? without : undefined, valueWords } }),
      };
    }
    const lesson = lessonNamed(at.page === "lesson" ? at.id : "")!;
    return {
      session: LabSession.forLesson(lesson, round, Calls),
      moves: lesson.rounds[round]!.moves,
      subject: (world: LabWorld, now: Phase) => subjectOf(lesson, round, world, now),
      picture: (isAsking: boolean) => pictureOf(lesson, round, isAsking),
    };
  }

  $effect(() => {
    const { key, drawing } = picture(!isRevealed);
    session.key = key;
    session.drawing = drawing;
    if (isRevealed) untrack(() => session.show(moves));
    hasBegun = isRevealed;
  });
</script>

<section class="card lab" aria-label="The drawing" data-testid="teach-stage">
  <div class="subject"><Subject {session} subject={subject(session.scene.world, phase)} /></div>
  {#if session.performing}
    <div class="caption">
      <p role="status">{session.stoppedAt}</p>
      <button data-testid="teach-play" onclick={() => session.toggle()}>
        {session.playing ? "Pause" : "Continue"}
      </button>
    </div>
  {/if}
</section>

<style>
  section {
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    padding: 0.5em;
  }
  .caption {
    display: flex;
    gap: var(--gap-s);
    align-items: center;
    justify-content: space-between;
    min-height: 2.5em;
    font-size: 0.9em;
    line-height: 1.25;
  }
  @media (max-width: 50rem) {
    .subject {
      height: 20rem;
    }
  }
</style>
