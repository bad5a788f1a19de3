<!--
  A filterable log of in-flight and recently ended messages. Selecting a message here selects it in the whole lab.
-->
<script lang="ts">
  import type { NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { count } from "../../shared/words.ts";
  import { FATE_WORDS, momentWords } from "../lab-words.ts";
  import { FAMILIES, type Family } from "../bench/message-families.ts";
  import NodeName from "../../components/NodeName.svelte";
  import type { LabSession } from "../session.svelte.ts";
  import { TOPIC_WORDS } from "../tables/topic-words.ts";
  import { OPEN_FILTER, WIRE_FATES, type WireFate, type WireFilter, setIn, wireLog } from "./wire-log.ts";
  import Choice from "./Choice.svelte";

  let { session, bytesOf }: { session: LabSession; bytesOf: (flight: number) => number | undefined } = $props();

  const PAGE = 40;
  const ALL_FAMILIES = Object.keys(FAMILIES) as Family[];
  const FATES: Readonly<Record<WireFate, string>> = {
    any: "Any outcome",
    "under way": "On its way, or held back",
    arrived: "Arrived in time",
    late: "Arrived late",
    lost: "Lost",
    dropped: "Dropped by you",
    unseen: "Not reported",
  };

  let pages = $state(1);
  // svelte-ignore state_referenced_locally
  let showsMore = $state(setIn(session.wire ?? OPEN_FILTER).some((each) => each === "kind" || each === "node"));

  const scene = $derived(session.scene);
  const filter = $derived(session.wire ?? OPEN_FILTER);
  const flights = $derived(filter.fate === "under way" ? scene.world.flightsUnderWay : scene.world.flights);
  const log = $derived(wireLog(flights, filter, session.drawsAll, pages * PAGE));
  const set = $derived(setIn(filter));
  /** A node that is missing at this moment can still be selected. */
  const nodes = $derived([
    ...new Set([...scene.nodes.map(({ id }) => id), filter.from, filter.to].filter((id) => id !== undefined)),
  ]);

  function change(what: Partial<WireFilter>): void {
    session.wire = { ...filter, ...what };
    pages = 1;
  }
  function toggle(family: Family): void {
    change({ families: new Set(ALL_FAMILIES.filter((each) => filter.families.has(each) !== (each === family))) });
  }
</script>

{#snippet nodeChoice(label: string, end: "from" | "to")}
  {const words = $derived((id: NodeId | "") => (id === "" ? "any node" : session.labelOf(id)))}
  {const pick = $derived((id: NodeId | "") => change({ [end]: id || undefined }))}
  <Choice {label} of={["" as const, ...nodes]} {words} value={filter[end] ?? ""} {pick} testid="lab-wire-{end}" />
{/snippet}

<section class="stack" aria-label="The log of messages" data-testid="lab-wire">
  <div class="fields">
    <Choice
      label="Outcome"
      of={WIRE_FATES}
      words={(fate: WireFate) => FATES[fate]}
      value={filter.fate}
      pick={(fate: WireFate) => change({ fate })}
      testid="lab-wire-fate"
    />
    <label>
      Key contains
      <input
        type="search"
        value={filter.key}
        placeholder="any, or none"
        oninput={(event) => change({ key: event.currentTarget.value })}
        data-testid="lab-wire-key"
      />
    </label>
  </div>
  <details bind:open={showsMore}>
    <summary>By kind and node</summary>
    <div class="stack">
      <div class="kinds row" role="group" aria-label="Kinds; if none is chosen, all except pings and gossip">
        {#each ALL_FAMILIES as family (family)}
          <button class="plain" aria-pressed={filter.families.has(family)} onclick={() => toggle(family)}>
            <svg viewBox="-8 -8 16 16" width="16" height="16" aria-hidden="true">
              <path d={FAMILIES[family].outline} />
            </svg>
            {FAMILIES[family].word}
          </button>
        {/each}
      </div>
      <div class="fields">
        {@render nodeChoice("From", "from")}
        {@render nodeChoice("To", "to")}
      </div>
      <label class="row">
        <input
          type="checkbox"
          checked={filter.eitherWay}
          onchange={(event) => change({ eitherWay: event.currentTarget.checked })}
          data-testid="lab-wire-either"
        />
        or the other way round
      </label>
    </div>
  </details>
  <div class="row">
    <p
      class="numbers"
      aria-live={session.playing ? "off" : "polite"}
      data-testid="lab-wire-count"
      data-fitting={log.fitting}
      data-total={scene.world.flights.length}
    >
      {log.fitting} of {count(scene.world.flights.length, "message")}{filter.families.size === 0 && !session.drawsAll
        ? ", without pings and gossip"
        : ""}
    </p>
    <button
      class="plain"
      disabled={set.length === 0 && !filter.eitherWay}
      data-testid="lab-wire-clear"
      onclick={() => change(OPEN_FILTER)}
    >
      Clear the filters{set.length === 0 ? "" : ` (${set.join(", ")})`}
    </button>
  </div>

  {#if log.fitting === 0}
    <p class="soft">
      {set.length === 0
        ? "No message is on its way. Write or read a key, then pause or step; or choose another outcome."
        : "No message fits. Of those that have ended, the latest two thousand are kept."}
    </p>
  {:else}
    <ul class="list tight" data-testid="lab-flights">
      {#each log.listed as { flight, family } (flight.id)}
        {const size = $derived(bytesOf(flight.id))}
        {const topic = $derived(flight.topic && ` (${TOPIC_WORDS[flight.topic]})`)}
        <li>
          <button
            class="plain"
            aria-pressed={session.flight === flight.id}
            data-message={flight.id}
            data-fate={flight.fate}
            onclick={() => (session.flight = flight.id)}
          >
            <svg viewBox="-8 -8 16 16" width="16" height="16" aria-hidden="true">
              <path d={FAMILIES[family].outline} class={{ answer: flight.role === "reply" }} />
            </svg>
            <NodeName name={session.nameOf(flight.from)} mark={session.markOf(flight.from)} /> →
            <NodeName name={session.nameOf(flight.to)} mark={session.markOf(flight.to)} />
            <span class="soft small">
              {FAMILIES[family].word}{topic}, {momentWords(flight.sentAt)}{flight.key === undefined
                ? ""
                : `, ${flight.key}`}{flight.fate === "under-way" ? "" : `, ${FATE_WORDS[flight.fate]}`}{#if
                size !== undefined
              }
                <span class="numbers" data-size={size}>, {count(size, "byte")}</span>
              {/if}
            </span>
          </button>
        </li>
      {/each}
    </ul>
    {#if log.listed.length < log.fitting}
      <button onclick={() => pages++} data-testid="lab-wire-more">
        Show {Math.min(PAGE, log.fitting - log.listed.length)} more
      </button>
    {/if}
  {/if}
</section>

<style>
  .kinds {
    gap: 0.25rem;
  }
  .kinds button,
  .list button {
    border-color: var(--line);
    font-weight: 500;
    color: var(--ink);
  }
  .list button {
    width: 100%;
    padding: 0.35rem 0.6rem;
    text-align: left;
    overflow-wrap: anywhere;
  }
  button[aria-pressed="true"] {
    border-color: var(--act);
  }
  .kinds button[aria-pressed="true"] {
    border-color: var(--act);
    box-shadow: inset 0 -3px 0 var(--act);
  }
  path {
    fill: var(--soft);
  }
  path.answer {
    fill: none;
    stroke: var(--soft);
    stroke-width: 2;
  }
</style>
