<!-- The message log, and the actions available for the selected message. -->
<script lang="ts">
  import { CATCHABLE_KINDS, type Catch, type CatchableKind, CATCHES } from "../model/worlds/actions.ts";
  import { isUp } from "../model/worlds/world.ts";
  import { sizeOf } from "../model/views/message-size.ts";
  import { count } from "../../shared/words.ts";
  import { FATE_WORDS, ROLE_WORDS, momentWords } from "../lab-words.ts";
  import WireLog from "./WireLog.svelte";
  import { TOPIC_WORDS } from "../tables/topic-words.ts";
  import { FAMILIES, familyOf } from "../bench/message-families.ts";
  import { nodeLabel, withNodeLabels } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { catchWords } from "../tabs/fault-words.ts";
  import Choice from "./Choice.svelte";

  let { session }: { session: LabSession } = $props();

  const DOES = { drop: "Drop it", delay: "Delay it by 1 s", duplicate: "Send it twice" };
  const kindWords = (kind: CatchableKind): string => `${kind} (${FAMILIES[familyOf(kind, undefined)].word})`;

  const scene = $derived(session.scene);
  const picked = $derived(scene.world.flights.find(({ id }) => id === session.flight));
  function bytesOf(flight: number): number | undefined {
    const letter = scene.world.letterOf(flight);
    return letter && sizeOf(letter);
  }
  const up = $derived(scene.nodes.filter(isUp));
  const senders = $derived(up.filter(({ id }) => session.live?.recording.reports(id)).map(({ name }) => name));
  let chosenFrom = $state<string>();
  let chosenTo = $state<string>();
  let kind = $state<CatchableKind>("replica-put");
  const from = $derived(senders.find((name) => name === chosenFrom) ?? senders[0]);
  const receivers = $derived(up.map(({ name }) => name).filter((name) => name !== from));
  const to = $derived(receivers.find((name) => name === chosenTo) ?? receivers[0]);
  /** The messages that have not arrived yet. */
  const waiting = $derived(
    (
      void scene.number,
      (session.live?.recording.tabs ?? []).flatMap(({ name, faults }) =>
        (faults.at(-1)?.what.toCatch ?? []).map((each) => `${nodeLabel(name)} ${catchWords(each, session.labelOf)}`),
      )
    ),
  );
  function catchNext(how: Catch): void {
    if (from !== undefined && to !== undefined)
      session.act({ do: "catch", from, to, kind, how, byMs: how === "delay" ? 1_000 : 0 });
  }
  const can = $derived(scene.world.abilities);
  function touch(how: Catch, flight: number): void {
    session.act(how === "delay" ? { do: how, flight, byMs: 1_000 } : { do: how, flight });
  }
</script>

<label class="row">
  <input type="checkbox" bind:checked={session.drawsAll} data-testid="lab-draw-all" />
  Also draw pings (“are you there?”) and gossip (news about members)
</label>

{#if can.has("catch")}
  <section class="card stack" aria-label="The next message" data-testid="lab-catch">
    <p class="small soft">
      Between real tabs, a message arrives too fast to be caught by hand. So choose beforehand what happens to the next
      one of a kind.
    </p>
    <div class="row">
      <Choice
        label="From"
        of={senders}
        words={nodeLabel}
        value={from}
        pick={(name: string) => (chosenFrom = name)}
        testid="lab-catch-from"
      />
      <Choice
        label="to"
        of={receivers}
        words={nodeLabel}
        value={to}
        pick={(name: string) => (chosenTo = name)}
        testid="lab-catch-to"
      />
      <Choice label="the next" of={CATCHABLE_KINDS} words={kindWords} bind:value={kind} testid="lab-catch-kind" />
    </div>
    <div class="row">
      {#each CATCHES as how (how)}
        <button data-act="catch-{how}" disabled={to === undefined} onclick={() => catchNext(how)}>{DOES[how]}</button>
      {/each}
    </div>
    <p class="small" role="status" data-testid="lab-catch-waiting" data-count={waiting.length}>
      {waiting.length === 0 ? "No message is awaited." : `Awaited: ${waiting.join("; ")}.`}
    </p>
  </section>
{/if}

{#if picked !== undefined}
  <section class="card stack" aria-label="The chosen message" data-testid="lab-flight" data-fate={picked.fate}>
    <p>
      <strong>{session.labelOf(picked.from)} → {session.labelOf(picked.to)}</strong>:
      {FATE_WORDS[picked.fate]}{picked.lostBy === undefined ? "" : ` (${picked.lostBy})`}
    </p>
    {#if picked.topic !== undefined}<p class="small">Tables: {TOPIC_WORDS[picked.topic]}.</p>{/if}
    <p class="small breaks">{withNodeLabels(picked.label, scene.nodes)}</p>
    <p class="small soft">
      Sent at {momentWords(picked.sentAt)}{picked.endedAt === undefined
        ? picked.arrivesAt === undefined
          ? ""
          : `, arrives at ${momentWords(picked.arrivesAt)}`
        : `, ended at ${momentWords(picked.endedAt)}`}{picked.role === undefined
        ? ""
        : `; ${ROLE_WORDS[picked.role]}`}{#if bytesOf(picked.id) !== undefined}
        <span class="numbers">, {count(bytesOf(picked.id) ?? 0, "byte")}</span>
      {/if}
    </p>
    <div class="row">
      {#if can.has("drop")}
        {#each CATCHES as how (how)}
          {const disabled = $derived(picked.endedAt !== undefined || (how !== "drop" && picked.fate === "held"))}
          <button data-act={how} {disabled} onclick={() => touch(how, picked.id)}>{DOES[how]}</button>
        {/each}
      {/if}
    </div>
  </section>
{/if}

<WireLog {session} {bytesOf} />

<details>
  <summary>What the shapes mean</summary>
  <dl class="legend tight small">
    {#each Object.values(FAMILIES) as look (look.word)}
      <div>
        <dt>
          <svg viewBox="-8 -8 16 16" width="18" height="18" aria-hidden="true"><path d={look.outline} /></svg>
          {look.word}
        </dt>
        <dd class="soft">{look.meaning}</dd>
      </div>
    {/each}
    <div>
      <dt>hollow</dt>
      <dd class="soft">an answer</dd>
    </div>
  </dl>
</details>

<style>
  path {
    fill: var(--soft);
  }
  .legend > div {
    display: grid;
    grid-template-columns: 8rem 1fr;
  }
  dt {
    display: flex;
    gap: 0.4rem;
    align-items: center;
  }
</style>
