<!-- The table voters, according to the newest log. Each node shows its own role, lease and log. -->
<script lang="ts">
  import type { TablesView } from "../../../src/core/tables/table-request.ts";
  import type { LabNode } from "../model/worlds/world.ts";
  import { NODE_COLOURS } from "../../components/node-marks.ts";
  import NodeName from "../../components/NodeName.svelte";
  import { count } from "../../shared/words.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { votesOf } from "./call-words.ts";

  let { session }: { session: LabSession } = $props();

  const ENTRIES_SHOWN = 12;
  const ROLES: Readonly<Record<TablesView["role"], string>> = {
    away: "has no copy yet",
    following: "knows no leader",
    asking: "asks whether the others would vote for it",
    standing: "asks for votes",
    waiting: "is elected, and waits until the old lease is over",
    leading: "leads",
  };

  const scene = $derived(session.scene);
  const all = $derived(scene.nodes.map((node) => ({ node, view: scene.world.viewOf(node.id)?.tables })));
  const copies = $derived(all.flatMap(({ view }) => (view === undefined || view.role === "away" ? [] : [view])));
  const newest = $derived([...copies].sort((a, b) => b.term - a.term || b.lastIndex - a.lastIndex)[0]);
  const rows = $derived(
    all.filter(({ node, view }) => (view !== undefined && view.role !== "away") || votesIn(newest, node) > 0),
  );
  /** All logs use the same indexes, so that matching entries line up. */
  const indexes = $derived.by(() => {
    const first = Math.max(1, ...copies.map(({ lastIndex }) => lastIndex - ENTRIES_SHOWN + 1));
    return Array.from({ length: ENTRIES_SHOWN }, (_, i) => first + i);
  });

  function votesIn(view: TablesView | undefined, { id }: LabNode): number {
    return votesOf([...(view?.reached ?? []), ...(view?.missing ?? [])].filter(({ node }) => node === id));
  }
  function stateWords(node: LabNode, view: TablesView | undefined): string {
    if (view === undefined) return node.state === "running" ? "does not report to this page" : "has crashed";
    const { role, leader, term, hasLease, isDoubtful } = view;
    const does = role === "following" && leader !== undefined ? `follows ${session.labelOf(leader)}` : ROLES[role];
    // A frozen node has not checked its clock since it froze, so it cannot know whether its lease has expired.
    if (node.state === "frozen") return `is frozen, and believes that it ${does} in term ${term}`;
    const lease = role !== "leading" ? "" : hasLease ? ", and has the lease" : ", without a lease";
    return `${does} in term ${term}${lease}${isDoubtful ? "; its disk is in doubt, so it has no say" : ""}`;
  }
</script>

<section class="snug" aria-labelledby="seats-title" data-testid="lab-seats">
  <h2 class="minor" id="seats-title">The voters of the table</h2>
  {#if newest === undefined}
    <p class="soft">There is no table yet. The first request to one makes a few nodes its voters.</p>
  {:else}
    <p class="small soft">
      A write needs {newest.needed} of {count(votesOf([...newest.reached, ...newest.missing]), "vote")}.
      {#if newest.oldSeats !== undefined}The voters are changing, so the old ones must agree, too.{/if}
    </p>
    <ul class="snug">
      {#each rows as { node, view } (node.id)}
        {const votes = $derived(votesIn(newest, node))}
        {const without = $derived(votesIn(view, node) > 0 ? "its vote was given away" : "no vote")}
        <li class="tight" data-seat={node.name} data-role={view?.role} data-votes={votes} data-lease={view?.hasLease}>
          <p class="small">
            <NodeName name={node.name} mark={session.markOf(node.id)} />
            <strong>{votes === 0 ? without : count(votes, "vote")}</strong>: {stateWords(node, view)}
          </p>
          {#if view !== undefined}
            {const { terms, lastIndex, committed } = $derived(view)}
            <div
              class="log small"
              role="img"
              aria-label="{count(lastIndex, 'entry', 'entries')}, {committed} committed"
            >
              {#each indexes as index (index)}
                {const term = $derived(index > lastIndex ? undefined : terms[terms.length - 1 - lastIndex + index])}
                <span
                  data-term={term}
                  class={{ open: index > committed, line: index === committed }}
                  style:--term={term === undefined ? undefined : NODE_COLOURS[term % NODE_COLOURS.length]}
                >
                  {term ?? ""}
                </span>
              {/each}
            </div>
          {/if}
        </li>
      {/each}
    </ul>
    <p class="small soft">
      Each box is an entry of the log, with its term: the number of the election that its leader won. Up to the line,
      the node knows that a majority has stored the entries (committed). The lease lets a leader answer reads alone, for
      two seconds after a majority last confirmed it.
    </p>
  {/if}
</section>

<style>
  .log {
    display: grid;
    grid-template-columns: repeat(12, minmax(0, 2.5em));
    gap: 0.3rem;
  }
  span {
    position: relative;
    text-align: center;
  }
  [data-term] {
    border: 2px solid var(--term);
    border-radius: 0.25rem;
    background: color-mix(in srgb, var(--term) 25%, var(--card));
  }
  [data-term].open {
    border-style: dashed;
    background: none;
  }
  .line::after {
    content: "";
    position: absolute;
    inset: -0.3rem -0.37rem -0.3rem auto;
    border-left: 3px solid var(--ink);
  }
</style>
