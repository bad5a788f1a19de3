<!--
  One put or get as a waterfall: which nodes were contacted, which replied, when the quorum was reached, and what
  happened afterwards.
-->
<script lang="ts">
  import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { requestsIn, storyOf, type RequestLeg } from "../model/views/request-waterfall.ts";
  import { ROLE_WORDS, spanWords } from "../lab-words.ts";
  import type { LabSession } from "../session.svelte.ts";

  let { session }: { session: LabSession } = $props();

  const SHOWN = 40;

  const scene = $derived(session.scene);
  const requests = $derived(requestsIn(scene.world.trace).slice(-SHOWN).reverse());
  const chosen = $derived(session.request ?? requests[0]);
  const story = $derived(chosen === undefined ? undefined : storyOf(scene.world.trace, chosen));
  const end = $derived(
    story === undefined
      ? 1
      : Math.max(
          story.askedAt + 1,
          story.answeredAt ?? scene.now,
          ...story.legs.map((leg) => leg.repliedAt ?? leg.replySentAt ?? leg.arrivedAt ?? leg.sentAt),
        ),
  );

  /** As a percentage of the width. */
  function x(at: Millis): number {
    return story === undefined ? 0 : Math.min(100, (100 * (at - story.askedAt)) / (end - story.askedAt));
  }
  const name = $derived(session.labelOf);
  function legWords(leg: RequestLeg): string {
    if (leg.lostBy !== undefined) return `lost: ${leg.lostBy}`;
    if (leg.replyLostBy !== undefined) return `its answer was lost: ${leg.replyLostBy}`;
    const late = leg.isLate ? ", too late to count" : "";
    const said = leg.outcome === "same" ? "same version, no value sent," : leg.outcome;
    if (leg.repliedAt !== undefined)
      return `${said ?? "answered"} after ${spanWords(leg.repliedAt - leg.sentAt)}${late}`;
    if (leg.replySentAt !== undefined) return "its answer is on the way";
    return leg.arrivedAt === undefined ? "on its way" : "no answer yet";
  }
</script>

{#snippet stretch(look: string, from: Millis | undefined, to: Millis = end)}
  {#if from !== undefined}
    <span class={look} style:left="{x(from)}%" style:width="{Math.max(0.5, x(to) - x(from))}%"></span>
  {/if}
{/snippet}

{#if story === undefined}
  <p class="soft">There are no requests yet. Write or read a key, and this panel shows its way through the cluster.</p>
{:else}
  <label class="tight">
    Request
    <select
      value={chosen}
      onchange={(event) => (session.request = Number(event.currentTarget.value))}
      data-testid="lab-request"
    >
      {#each requests as request (request)}
        {const one = $derived(storyOf(scene.world.trace, request))}
        <option value={request}>
          {one?.operation}
          {one?.key} at {one === undefined ? "" : name(one.node)}, {one?.outcome ?? "under way"}
        </option>
      {/each}
    </select>
  </label>
  <p data-testid="lab-outcome" data-outcome={story.outcome ?? "pending"}>
    <strong>{story.operation} {story.key}</strong>
    {#if story.answeredAt === undefined}
      is under way.
    {:else if story.outcome === "ok"}
      {const { report } = $derived(story)}
      {const why = $derived(
        report && `: ${report.answered.length} of ${report.counted} had answered, ${report.needed} were needed`,
      )}
      was answered after {spanWords(story.answeredAt - story.askedAt)}{why}.
      {#if story.operation === "get"}
        It found
        {#if story.values.length === 0}
          nothing.
        {:else}
          {#each story.values as value, i (i)}
            <span class="value">
              {value ?? "a delete"}
            </span>
          {/each}
        {/if}
      {/if}
    {:else}
      failed ({story.outcome}) after {spanWords(story.answeredAt - story.askedAt)}.
      {#if story.operation === "put"}It may have taken effect at some nodes.{/if}
    {/if}
  </p>

  <ol class="legs" data-testid="lab-waterfall">
    {#each story.legs as leg, i (i)}
      <li
        data-role={leg.role}
        class={{ late: leg.isLate, lost: leg.lostBy !== undefined || leg.replyLostBy !== undefined }}
      >
        <span class="who">
          {name(leg.from)} → {name(leg.to)}
          <span class="small soft">
            {ROLE_WORDS[leg.role]}{leg.hintFor === undefined ? "" : ` for ${name(leg.hintFor)}`}
          </span>
        </span>
        <span class="track" aria-hidden="true">
          {@render stretch("there", leg.sentAt, leg.arrivedAt)}
          {@render stretch("work", leg.arrivedAt, leg.replySentAt)}
          {@render stretch("back", leg.replySentAt, leg.repliedAt)}
          {#if story.quorumAt !== undefined}<span class="quorum" style:left="{x(story.quorumAt)}%"></span>{/if}
        </span>
        <span class="small">{legWords(leg)}</span>
      </li>
    {/each}
  </ol>
  <p class="small soft">
    Thin: the message is on its way. Thick: the node is working.
    {#if story.quorumAt !== undefined}
      The vertical line: enough nodes had answered, {spanWords(story.quorumAt - story.askedAt)} after the request.
    {/if}
  </p>
  {#if story.hints.length > 0}
    <ul class="small" data-testid="lab-story-hints">
      {#each story.hints as hint, i (i)}
        <li>
          {name(hint.keeper)} keeps it as a hint for {name(hint.target)}{hint.deliveredAt === undefined
            ? ""
            : `, delivered ${spanWords(hint.deliveredAt - hint.keptAt)} later`}.
        </li>
      {/each}
    </ul>
  {/if}
{/if}

<style>
  .legs {
    display: grid;
    gap: 0.6rem;
  }
  .legs li {
    display: grid;
    grid-template-columns: minmax(8rem, 12rem) 1fr;
    gap: 0 var(--gap-s);
    align-items: center;
  }
  .legs li > :last-child {
    grid-column: 2;
  }
  .track {
    position: relative;
    height: 14px;
    border-bottom: 1px solid var(--line);
  }
  .track > * {
    position: absolute;
    bottom: 2px;
    height: 3px;
    background: var(--soft);
  }
  .track > .work {
    height: 10px;
    background: var(--act);
  }
  .late .work {
    background: var(--soft);
  }
  .lost .there {
    background: var(--fault);
  }
  .track > .quorum {
    width: 2px;
    height: 100%;
    bottom: 0;
    background: var(--ink);
  }
  .value {
    margin-right: var(--gap-s);
    padding: 0 0.4rem;
    border: 1px solid var(--line);
    border-radius: 0.4rem;
  }
  @media (max-width: 40rem) {
    .legs li {
      grid-template-columns: 1fr;
    }
    .legs li > :last-child {
      grid-column: 1;
    }
  }
</style>
