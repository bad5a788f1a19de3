<!-- An exercise on the projector: its task, and the results of the last checks. Nobody who has failed is named. -->
<script lang="ts">
  import { untrack } from "svelte";
  import Prose from "../lab/exercises/Prose.svelte";
  import { isExerciseId } from "../lab/exercises/titles.ts";
  import { labPlaceIn } from "../lab/place.ts";
  import { md5Hex } from "../state/hash.ts";
  import type { ShownHistory } from "./HistoryBoard.svelte";
  import { ballotOf } from "./ballots.ts";
  import type { ListedPupil, TeacherState } from "./teacher-state.svelte.ts";
  import WallText from "./WallText.svelte";

  interface Props {
    room: TeacherState;
    pupils: readonly ListedPupil[];
    place: string;
    show: (histories: readonly ShownHistory[]) => void;
  }
  let { room, pupils, place, show }: Props = $props();

  const OUTCOMES = { done: "✓ Passed", failed: "✗ Failed", error: "! Code throws" };

  const at = untrack(() => labPlaceIn(place));
  const paragraphs = import("../lab/exercises/index.ts").then(({ EXERCISES }) =>
    at?.page === "exercise" && isExerciseId(at.id) ? EXERCISES[at.id].task(at.seed) : [],
  );

  function outcomeOf(pupil: ListedPupil): string | undefined {
    const last = ballotOf(pupil, place, 0)?.last;
    return last && (last[0] === "done" || last[0] === "error" ? last[0] : "failed");
  }

  const histories = $derived(
    pupils.flatMap((pupil) => {
      const text = room.historyOf(pupil);
      return text === undefined ? [] : { text, name: pupil.name, order: md5Hex(pupil.id) };
    }),
  );
  /** The order of the names would tell whose history is shown. */
  const shuffled = () => [...histories].sort((a, b) => (a.order < b.order ? -1 : 1));
</script>

<div class="board">
  <WallText label="The task" scaleMax={1.5}>
    {#await paragraphs then all}
      {#each all as text, i (i)}<Prose {text} />{/each}
    {:catch}
      <p role="alert">The task could not be loaded. Reload the page when the server is back.</p>
    {/await}
  </WallText>
  <WallText label="Results" scaleMax={1}>
    {#each Object.entries(OUTCOMES) as [outcome, words] (outcome)}
      <p class="outcome spread {outcome}" data-testid="teach-{outcome}">
        <b>{words}</b> <b class="numbers count">{pupils.filter((pupil) => outcomeOf(pupil) === outcome).length}</b>
      </p>
    {/each}
    <p class="soft">Self-reported by each page.</p>
    {#snippet controls()}
      <button class="primary" disabled={histories.length === 0} onclick={() => show(shuffled())}>
        Show a failing history ({histories.length})
      </button>
    {/snippet}
  </WallText>
</div>

<style>
  .board {
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 3fr) minmax(0, 1fr);
    gap: 0.5em;
  }
  .outcome {
    gap: 0.5em;
    align-items: center;
    padding: 0.2em 0 0.2em 0.6em;
    color: var(--tone);
    border-left: 0.2em solid var(--tone);
  }
  .done {
    --tone: var(--act);
  }
  .failed {
    --tone: var(--fault);
  }
  .error {
    --tone: var(--heed);
  }
  .count {
    font-size: 2em;
  }
  @media (max-width: 50rem) {
    .board {
      grid-template: none / minmax(0, 1fr);
    }
  }
</style>
