<!-- The lab's first page. It has no panels, which keeps it small and focused on one action at a time. -->
<script lang="ts">
  import Loaded from "../../components/Loaded.svelte";
  import Frame from "../bench/Frame.svelte";
  import NextRow from "../bench/NextRow.svelte";
  import { fragmentBig } from "../place.ts";
  import { LabSession } from "../session.svelte.ts";
  import { STEPS, TOUR_KEY, TOUR_OPTIONS } from "./steps.ts";

  const narration = () => import("../bench/Narration.svelte");
  const upTo = (last: number) => ({
    key: TOUR_KEY,
    before: STEPS.slice(0, last + 1).flatMap(({ moves }) => moves),
    rounds: [],
  });

  const session = LabSession.forLesson({ options: TOUR_OPTIONS, ...upTo(0) }, 0);
  session.drawsRing = true;
  session.start();

  let at = $state(0);
  const step = $derived(STEPS[at]!);
  $effect.pre(() => {
    session.drawing = session.performing ? { without: step.without } : step;
  });

  function returnTo(last: number): void {
    at = last;
    session.begin(TOUR_OPTIONS);
    session.prepare(upTo(at), 0);
    session.start();
  }
  function back(): void {
    if (at === 0) location.hash = "#/";
    else returnTo(at - 1);
  }
  function next(big: boolean): void {
    if (at === STEPS.length - 1) {
      location.hash = fragmentBig("#/lab/lesson/partitioning", big);
      return;
    }
    // The texts describe the tour's own run, so undo the user's experiments first.
    if (session.touched) returnTo(at);
    session.start();
    session.show(STEPS[++at]!.moves);
  }
</script>

<Frame {session}>
  {#snippet links()}
    <a class="alone" href="#/lab/lessons">The course</a>
    <a class="alone" href="#/lab/free">Free lab</a>
  {/snippet}
  {#snippet caption()}
    {#if at > 0 || session.touched}
      <Loaded code={narration()} props={{ session }} failed="This could not be loaded." />
    {:else}
      <p class="soft numbers">
        A real Tabring node in a simulated network, running for {Math.floor(session.scene.now / 1_000)} s
      </p>
    {/if}
  {/snippet}
  {#snippet card(shown: LabSession, big: boolean)}
    <section class="card stack task" aria-label="The tour" data-testid="tour" data-step={at}>
      <div class="tight" aria-live="polite">
        <p class="small soft">Step {at + 1} of {STEPS.length}</p>
        <h2>{session.performing ? step.button : step.title}</h2>
        <p>{session.performing ? "Time slows down while messages travel between the nodes." : step.says}</p>
      </div>
      <div class="next">
        <NextRow
          session={shown}
          {big}
          words={STEPS[at + 1]?.button ?? "Take the first lesson"}
          {back}
          next={() => next(big)}
        />
      </div>
    </section>
  {/snippet}
</Frame>

<style>
  /* The button stays under the mouse from step to step. */
  @media (min-width: 62rem) {
    section {
      min-height: 14em;
      font-size: var(--lead);
    }
  }
</style>
