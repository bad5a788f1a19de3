<!--
  A worked history beside its questions. The diagram ends at the step before the one to predict. Steering would give
  the answers away, so it is offered after the last question.
-->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import Prose from "../../exercises/Prose.svelte";
  import type { SteerRequest } from "../../exercises/steer.ts";
  import Steering from "../../exercises/story/Steering.svelte";
  import StoryView from "../../exercises/story/StoryView.svelte";
  import { EXERCISE_TITLES } from "../../exercises/titles.ts";
  import { keepRounds, keepSeen } from "../../lessons/progress.ts";
  import { fragmentOfPlace } from "../../place.ts";
  import { played, steered } from "./play.ts";
  import type { Recording } from "./recorded-node.ts";
  import { type WorkedHistory, movesBefore, progressName } from "./worked-history.ts";
  import WorkedQuestion from "./WorkedQuestion.svelte";

  type Props = { history: WorkedHistory; recording: Recording; predicted: readonly string[] };
  let { history, recording, predicted }: Props = $props();

  /** As in a lesson, an empty string means that the student asked to see the result. */
  let predictions = $state.raw(untrack(() => predicted.slice(0, history.questions.length)));
  let index = $state(untrack(() => predictions.length));
  let page: HTMLElement;

  const question = $derived(history.questions[index]);
  const prediction = $derived(predictions[index]);
  const { story, plan } = $derived.by(() => {
    const moves = movesBefore(history, index);
    return played(history, recording, question && prediction !== undefined ? [...moves, question.move] : moves);
  });
  const steer = (request: SteerRequest) => Promise.resolve(steered(history, recording, request));

  async function show(at: number, all = predictions): Promise<void> {
    if (all.length < predictions.length) void keepSeen(progressName(history), predictions.length);
    if (all !== predictions) void keepRounds(progressName(history), all);
    const isOtherQuestion = at !== index;
    [index, predictions] = [at, all];
    await tick();
    // The button that was pressed is gone.
    page.querySelector<HTMLElement>("[data-focus]")?.focus({ preventScroll: true });
    if (isOtherQuestion && page.getBoundingClientRect().top < 0) page.scrollIntoView();
  }
</script>

<div class={["worked", { asking: question }]} data-testid="worked" bind:this={page}>
  {#if question !== undefined}
    <section class="card snug" aria-label="Question">
      {#key index}
        <WorkedQuestion
          {question}
          {prediction}
          predict={(choice: string) => show(index, [...predictions, choice])}
          next={() => show(index + 1)}
          back={index > 0 ? () => show(index - 1) : undefined}
        />
      {/key}
    </section>
    <div class="history">
      <StoryView {story} big={false} actions={undefined} status="Question {index + 1} of {history.questions.length}" />
    </div>
    <div class={["about tight small", { first: index === 0 }]}>
      <Prose text={history.idea} />
      <div class="soft"><Prose text={history.notation} /></div>
    </div>
  {:else}
    <section class="card ending" aria-label="Summary">
      <div class="snug">
        <p class="takeaway" tabindex="-1" data-focus data-testid="worked-takeaway">{history.takeaway}</p>
        {#if history.source !== undefined}<p class="small soft">Source: {history.source}</p>{/if}
        <p class="row">
          <a class="button" href={fragmentOfPlace({ page: "exercise", id: history.id, seed: 1 })}>
            Exercise: {EXERCISE_TITLES[history.id]}
          </a>
          <button class="plain" onclick={() => show(0, [])}>Repeat the questions</button>
        </p>
      </div>
      <div class="tight">
        <p><strong>Now steer it yourself.</strong> Go to a step below, and press “Steer from here”.</p>
        <ul>
          {#each history.detours as { step, words } (words)}<li>From step {step}, {words}</li>{/each}
        </ul>
        <p class="small soft">
          The nodes are played from a recording. It has every order and loss of messages, but only one or two more
          timeouts, restarts and requests.
        </p>
      </div>
    </section>
    <div class="history">
      <Steering {story} {plan} {steer} big={false} actions={undefined} status="The whole history" mayFinish={false} />
    </div>
  {/if}
</div>

<style>
  .worked {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap-s);
    align-items: start;
  }
  /* On a phone, later questions and the diagram need the whole screen. */
  .first {
    order: -1;
  }
  .about {
    padding-inline: var(--gap-s);
  }
  .ending {
    display: grid;
    gap: var(--gap-s) var(--gap-l);
    align-items: start;
  }
  .takeaway {
    padding-left: 0.75rem;
    border-left: 3px solid var(--act);
    outline: none;
    font-weight: 600;
  }
  ul {
    padding-left: 1.25rem;
    list-style: disc;
  }
  @media (min-width: 64rem) {
    .asking {
      --story-height: calc(100dvh - 3.75rem);
      grid-template: auto 1fr / 24rem minmax(0, 1fr);
    }
    .about {
      order: -1;
    }
    .asking .history {
      grid-area: 1 / 2 / span 2;
    }
    .ending {
      grid-template-columns: 1fr 1fr;
    }
  }
</style>
