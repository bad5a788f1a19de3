<!-- The ring of one round, as the students see it. When the answer is revealed, the round's events play on it. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { Calls } from "../../src/lab/tables/calls.ts";
  import { assignmentNamed } from "../lab/assignments/index.ts";
  import RingStage from "../lab/bench/RingStage.svelte";
  import { lessonNamed } from "../lab/lessons/index.ts";
  import { pictureOf } from "../lab/lessons/lesson.ts";
  import LessonFigure from "../lab/lessons/LessonFigure.svelte";
  import { labPlaceIn } from "../lab/place.ts";
  import { LabSession } from "../lab/session.svelte.ts";

  let { place, round, isRevealed }: { place: string; round: number; isRevealed: boolean } = $props();

  let hasBegun = $state(false);
  const { session, moves, picture, asked } = untrack(staged);
  const figure = $derived.by(() => {
    const { world } = session.scene;
    return (hasBegun && !session.performing ? asked?.observe(world).figure : undefined) ?? asked?.figure?.(world);
  });
  onDestroy(() => session.pause());

  function staged() {
    const at = labPlaceIn(place)!;
    if (at.page === "assignment") {
      const posed = assignmentNamed(at.id)!.pose(at.seed);
      const { key, without, valueWords } = posed;
      return {
        session: LabSession.forLesson({ ...posed, rounds: [] }, 0, Calls),
        moves: posed.task.moves,
        asked: undefined,
        picture: (isAsking: boolean) => ({ key, drawing: { without: isAsking ? without : undefined, valueWords } }),
      };
    }
    const lesson = lessonNamed(at.page === "lesson" ? at.id : "")!;
    return {
      session: LabSession.forLesson(lesson, round, Calls),
      moves: lesson.rounds[round]!.moves,
      asked: lesson.rounds[round],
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

<section class="card lab" aria-label="The ring" data-testid="teach-ring">
  <!-- The ring is a picture here: changing it would make it disagree with the question. -->
  <div inert><RingStage {session} shelf={false} pressed={() => undefined} /></div>
  {#if figure !== undefined}<LessonFigure {figure} />{/if}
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
    --ring: max(14rem, 100vh - 19rem);
    display: grid;
    align-content: center;
    padding: var(--gap-s);
  }
  section:has(.caption) {
    --ring: max(14rem, 100vh - 23rem);
  }
  section:has(:global(figure)) {
    --ring: max(14rem, 100vh - 30rem);
  }
  .caption {
    display: flex;
    gap: var(--gap-s);
    align-items: center;
    justify-content: space-between;
    min-height: 4rem;
    font-size: max(0.8em, var(--small));
    line-height: 1.25;
  }
</style>
