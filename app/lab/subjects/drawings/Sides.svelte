<!-- Two sides of a network partition, with the buyers above their nodes and each store's ticket below. -->
<script lang="ts">
  import type { Flight } from "../../model/worlds/world.ts";
  import type { LabSession } from "../../session.svelte.ts";
  import Board from "../parts/Board.svelte";
  import Chip from "../parts/Chip.svelte";
  import type { SidesSubject } from "../sides.ts";

  let { subject, session }: { subject: SidesSubject; session: LabSession } = $props();

  const CUT_X = 365;
  const ZIGZAG = Array.from({ length: 19 }, (_, i) => `${CUT_X + 9 * (-1) ** i},${6 + 23.8 * i}`).join(" ");
  const TICKET = "M-80 -27H80V-9a9 9 0 0 0 0 18V27H-80V9a9 9 0 0 0 0 -18Z";
  /** Each side's centre, and the x of the nodes that stand below the buyer's. */
  const COLUMNS = [
    { centre: 230, top: 190, others: [85, 295] },
    { centre: 490, top: 490, others: [555] },
  ];

  const { store, isCut, voters, sides } = $derived(subject);
  const stores = $derived(store === "bucket" ? (["bucket"] as const) : (["bucket", "table"] as const));
  const nodes = $derived(
    sides.flatMap(({ names, at }, side) =>
      names.map((name) => ({
        name,
        x: name === at ? COLUMNS[side]!.top : COLUMNS[side]!.others[names.filter((each) => each !== at).indexOf(name)]!,
        y: name === at ? 110 : 205,
        tags: voters.includes(name) ? [{ kind: "seat" as const, words: "voter" }] : [],
      })),
    ),
  );
  const wordsOf = (flight: Flight): string | undefined =>
    flight.request !== undefined || (store === "table" && flight.topic !== undefined) ? "" : undefined;
</script>

<Board {session} {nodes} {wordsOf}>
  {#snippet lines()}
    {#each stores as each, row (each)}
      <g transform="translate(0 {(stores.length === 1 ? 345 : 322) + 76 * row})">
        <rect class={{ current: each === store }} x="1" y="-35" width="598" height="70" rx="12" />
        <text class="store" x="18" y="8">{each === "bucket" ? "Bucket" : "Table"}</text>
        {#each sides as { tickets, told }, side (side)}
          {const names = $derived(tickets[each])}
          <g transform="translate({COLUMNS[side]!.centre} 0)">
            {#if names}
              <path class={["ticket", { sold: names.length === 1, twice: names.length > 1 }]} d={TICKET} />
              <text class={["name", { sold: names.length === 1 }]} y="8">{names.join(" + ") || "unsold"}</text>
            {:else if told === "refused"}
              <text class="name bad" y="8">no majority</text>
            {:else}
              <text class="name" y="8">?</text>
            {/if}
          </g>
        {/each}
      </g>
    {/each}
    {#each COLUMNS as { top } (top)}<path class="asks" d="M{top} 30v70" />{/each}
    {#if isCut}<polyline points={ZIGZAG} />{/if}
  {/snippet}
  {#each sides as { buyer, told }, side (buyer)}
    <Chip x={COLUMNS[side]!.top} y={28} tone={told === "bought it" ? "act" : told === "refused" ? "fault" : "plain"}>
      <b>{buyer}</b>{told && `: ${told}`}
    </Chip>
  {/each}
</Board>

<style>
  rect {
    fill: none;
    stroke: var(--line);
    stroke-width: 2;
  }
  .current {
    fill: var(--card);
    stroke: var(--soft);
  }
  .store,
  .name {
    font-size: 21px;
    font-weight: 600;
  }
  .name {
    text-anchor: middle;
  }
  .name.sold {
    fill: var(--on-act);
  }
  .bad {
    fill: var(--fault);
  }
  .ticket {
    fill: var(--heed-paper);
    stroke: var(--heed);
    stroke-width: 2;
  }
  .ticket.sold {
    fill: var(--act);
    stroke: var(--act);
  }
  .twice {
    fill: var(--fault-paper);
    stroke: var(--fault);
  }
  .asks {
    stroke: var(--soft);
    stroke-width: 2;
    stroke-dasharray: 2 7;
  }
  polyline {
    fill: none;
    stroke: var(--fault);
    stroke-width: 4.5;
  }
</style>
