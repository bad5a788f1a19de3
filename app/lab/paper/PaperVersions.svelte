<!-- Section 6.3 of the paper: how many versions of a cart reads see, and what causes them. -->
<script lang="ts">
  import type { Cause, VersionCounts, VersionFigures } from "../../../src/sim/paper/figures/versions-read.ts";
  import Table from "../../components/Table.svelte";
  import ShareBar from "./ShareBar.svelte";

  let { figures, paper }: { figures: VersionFigures; paper: readonly number[] } = $props();

  const VERSIONS = ["One", "Two", "Three", "Four or more"];
  const CAUSES = { "at once": "Written at once", missed: "Read missed it", unanswered: "Never answered" } as const;
  const causes = Object.keys(CAUSES) as Cause[];

  function readsOf({ saw }: VersionCounts): number {
    return saw.reduce((sum, count) => sum + count, 0);
  }
  function severalOf(counts: VersionCounts): number {
    return 1 - (counts.saw[0] ?? 0) / readsOf(counts);
  }
  /** Shares close to 0% or 100% keep two decimals. */
  function percent(share: number): string {
    if (share === 0) return "0";
    return `${(100 * share).toFixed(share < 0.01 || share > 0.99 ? 2 : 1)}%`;
  }
</script>

<h2>Section 6.3: versions of a cart</h2>
<p>
  <strong>The paper:</strong> in 24 hours of the shopping cart 99.94% of the requests saw exactly one version. When
  there are more, that is “contributed not by failures but due to the increase in number of concurrent writers”: “busy
  robots”, rarely humans.
</p>
<p>
  <strong>Here:</strong> each cause alone, then all in one day. A person reads the cart, looks at it for a second or
  two, writes, and is away for a quarter of a minute. A robot does the same without any pause. Nodes that fail: every 20
  seconds one crashes, for 8 seconds. A cut: every 30 seconds two of six nodes are cut off, for 5 seconds.
</p>
<Table
  label="Versions in numbers"
  caption="Reads by the number of versions that they saw; those that saw several, by cause"
  columns={["Who writes", ...VERSIONS, "Several", "Of reads", ...Object.values(CAUSES)]}
  numbers
>
  <tr class="paper" data-population="the paper">
    <th scope="row">the paper's customers</th>
    {#each paper as share (share)}<td>{share}%</td>{/each}
    <td colspan="5">not told apart; the shares add up to 99.941%</td>
  </tr>
  {#each figures.counts as each (each.population)}
    <tr data-population={each.population} data-saw={each.saw.join(" ")}>
      <th scope="row">{each.population}</th>
      {#each each.saw as count, i (i)}<td>{percent(count / readsOf(each))}</td>{/each}
      <td><ShareBar share={severalOf(each)} minWidth="4rem" />{percent(severalOf(each))}</td>
      <td>{readsOf(each)}</td>
      {#each causes as cause (cause)}<td>{each.because[cause]}</td>{/each}
    </tr>
  {/each}
</Table>
<p class="small soft">
  How we tell the cause: for every two versions we know when their writers had read, and when their writes were
  answered. <em>Written at once</em>: neither could know of the other. <em>Read missed it</em>: the later writer read
  after the earlier write was confirmed, but did not see it, for example because of a cut. <em>Never answered</em>: a
  writer got no answer to its write. Nodes that fail cause no versions here: fallbacks take their writes, and a read
  asks the nodes that have the write.
</p>
<p class="small soft">
  What differs: we chose how many robots there are and how often something fails. The last row has four robots at one
  cart for a second, a crash and a cut, in three minutes that stand for a day. So our shares cannot be compared with the
  paper’s, but the causes can. Here the paper’s claim holds: two robots cause a hundred times as many versions as a cut.
  The callers and the nodes both counted the versions, and they agree.
</p>

<style>
  .paper :is(th, td) {
    border-bottom-width: 2px;
  }
  em {
    font-style: normal;
    font-weight: 600;
  }
</style>
