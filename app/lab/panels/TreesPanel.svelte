<!--
  The Merkle trees of one partition at two nodes, side by side: what differs, which keys cause it, and what
  it costs to find and repair it.
-->
<script lang="ts">
  import type { Key } from "../../../src/core/protocol/identifiers.ts";
  import {
    type Branch,
    DEPTH,
    type ExchangeCosts,
    FANOUT,
    type KeyDifference,
    type Standing,
    compareTrees,
    costsOf,
    keysIn,
    lonelyWrites,
    partitionOfKey,
    talksBetween,
    type Cost,
  } from "../../../src/lab/views/tree-comparison.ts";
  import { count } from "../../shared/words.ts";
  import { digestWords, momentWords } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import FigureRow from "./FigureRow.svelte";
  import Table from "../../components/Table.svelte";
  import { put, wait } from "../lessons/lesson.ts";
  import { isUp } from "../../../src/lab/worlds/world.ts";

  let { session }: { session: LabSession } = $props();

  const WIDTH = 512;
  const ROW = 30;
  const LEAVES_SHOWN = 30;
  const KEYS_PER_LEAF = 12;
  const TALKS_SHOWN = 5;
  const LONELY_KEYS = 4;
  const FILL_KEYS = 60;
  const EVEN_OUT_MS = 10_000;
  const STANDING_WORDS: Readonly<Record<Standing, string>> = {
    has: "has it",
    lacks: "lacks it",
    older: "has an older one",
    diverged: "has a version that the other lacks",
    damaged: "has it damaged",
  };

  let leftName = $state<string | undefined>();
  let rightName = $state<string | undefined>();
  let wanted = $state<number | undefined>();
  let written = $state(0);

  const scene = $derived(session.scene);
  const partitions = $derived((void scene.number, session.options.parameters.partitions));
  const partition = $derived(Math.min(partitions - 1, wanted ?? partitionOfKey(session.key as Key, partitions)));
  const choices = $derived(scene.nodes.filter((node) => !node.isLight && (isUp(node) || node.state === "down")));
  /** Two of the owners, as the first running node sees them. */
  const owners = $derived.by(() => {
    const seer = choices.find(({ state }) => state === "running");
    const list = seer === undefined || session.drawing.without ? undefined : scene.world.listsAt(seer.id)[partition];
    const named = (list?.owners ?? []).flatMap((id) => choices.find((node) => node.id === id) ?? []);
    return [...named, ...choices.filter((node) => !named.includes(node))];
  });
  const left = $derived(choices.find(({ name }) => name === leftName) ?? owners[0]);
  const right = $derived(
    choices.find(({ name }) => name === rightName && name !== left?.name) ?? owners.find((node) => node !== left),
  );
  const [leftLabel, rightLabel] = $derived([left, right].map((node) => nodeLabel(node?.name ?? "")));
  const trees = $derived.by(() => {
    if (left === undefined || right === undefined) return undefined;
    const [mine, theirs] = [scene.world.treeOf(left.id, partition), scene.world.treeOf(right.id, partition)];
    return mine === undefined || theirs === undefined ? undefined : { mine, theirs };
  });
  const comparison = $derived(trees === undefined ? undefined : compareTrees(trees.mine, trees.theirs));
  /** Caches the last computed costs, because each dry run encodes every record. */
  let known: { readonly about: string; readonly costs: ExchangeCosts } | undefined;
  const costs = $derived.by(() => {
    if (trees === undefined || comparison === undefined) return undefined;
    const { root } = comparison;
    const sizes = [trees.mine, trees.theirs].map(({ records }) => [
      records.length,
      records.filter(({ set }) => set !== undefined).length,
    ]);
    const about = `${partition} ${root.left} ${root.right} ${sizes.join()}`;
    if (known?.about !== about) known = { about, costs: costsOf(trees.mine, trees.theirs) };
    return known.costs;
  });
  const spent = $derived(costs === undefined ? 0 : costs.walking.bytes + costs.listing.bytes + costs.moving.bytes);
  const talks = $derived(
    left === undefined || right === undefined ? [] : talksBetween(scene.world, left.id, right.id).slice(0, TALKS_SHOWN),
  );
  const listed = $derived(new Set(comparison?.leaves.slice(0, LEAVES_SHOWN)));

  interface Cell {
    readonly branch: Branch;
    readonly x: number;
    readonly width: number;
    readonly look: "equal" | "differs" | "nothing";
  }
  function cellsOf(branch: Branch, side: "left" | "right", x = 0, width = WIDTH): Cell[] {
    const look = branch[side] === 0 ? "nothing" : branch.left === branch.right ? "equal" : "differs";
    return [
      { branch, x, width, look },
      ...branch.children.flatMap((child, i) => cellsOf(child, side, x + (i * width) / FANOUT, width / FANOUT)),
    ];
  }
  const differsBelow = (branch: Branch): boolean => branch.left !== branch.right;
  /** Whether one of the listed leaves is below this branch. */
  function isListed({ level, index }: Branch): boolean {
    const width = FANOUT ** (DEPTH - level);
    return [...listed].some((leaf) => Math.floor(leaf / width) === index);
  }
  const keysAt = (leaf: number): readonly KeyDifference[] =>
    (comparison?.keys ?? []).filter((difference) => difference.leaf === leaf);
  const branchWord = ({ level, index }: Branch): string =>
    level === 0
      ? `The roots of partition ${index}`
      : `${level === DEPTH ? "Leaf" : "Branch"} ${(index % FANOUT) + 1} of ${FANOUT}`;

  function makeDifference(): void {
    if (left === undefined) return;
    const others = choices.filter((node) => node !== left && isUp(node)).map(({ name }) => name);
    written++;
    session.perform(lonelyWrites(left.name, others, someKeys(LONELY_KEYS), `alone ${written}`));
  }
  function fill(): void {
    if (left === undefined) return;
    const { name } = left;
    written++;
    const value = `filling ${written}`;
    session.perform([...someKeys(FILL_KEYS).map((key) => put(name, key, value, "own")), wait(2_000)]);
  }
  function heal(): void {
    session.perform([{ do: "heal" }, { do: "wait", forMs: EVEN_OUT_MS }]);
  }
  function someKeys(many: number): Key[] {
    return keysIn(partition, partitions, "leaf/", many);
  }
</script>

<div class="fields">
  <label>
    Left
    <select value={left?.name} onchange={(event) => (leftName = event.currentTarget.value)} data-testid="lab-tree-left">
      {#each choices as { id, name } (id)}<option value={name}>{nodeLabel(name)}</option>{/each}
    </select>
  </label>
  <label>
    Right
    <select
      value={right?.name}
      onchange={(event) => (rightName = event.currentTarget.value)}
      data-testid="lab-tree-right"
    >
      {#each choices as { id, name } (id)}<option value={name} disabled={name === left?.name}>
          {nodeLabel(name)}
        </option>{/each}
    </select>
  </label>
  <label>
    Partition, of {partitions}
    <input
      type="number"
      min="0"
      max={partitions - 1}
      value={partition}
      onchange={(event) => (wanted = event.currentTarget.valueAsNumber || 0)}
      data-testid="lab-tree-partition"
    />
  </label>
</div>
<div class="row">
  <button class="plain" disabled={wanted === undefined} onclick={() => (wanted = undefined)}>
    The partition of <code>{session.key}</code>
  </button>
  <button data-testid="lab-tree-part" disabled={left?.state !== "running"} onclick={makeDifference}>
    Make them differ
  </button>
  <button data-testid="lab-tree-fill" disabled={left?.state !== "running"} onclick={fill}>
    Write {FILL_KEYS} keys here
  </button>
  <button data-testid="lab-tree-heal" onclick={heal}>Heal, and let {EVEN_OUT_MS / 1_000} s pass</button>
</div>
<p class="small soft">
  A Merkle tree is a tree of checksums: if two roots are equal, so is the data below. “Make them differ” cuts
  {leftLabel || "the left node"} off, lets it write {LONELY_KEYS} keys alone (W = 1), and crashes it before it notes which
  nodes miss them. After its restart it has no hints, and its log of recent writes is new. Only the trees can find what the
  others lack.
</p>

{#if left === undefined || right === undefined || comparison === undefined || trees === undefined}
  <p class="soft" data-testid="lab-trees" data-keys="0">There are not two disks to compare.</p>
{:else}
  {@const { root, keys, leaves } = comparison}
  {@const differing = count(leaves.length, "leaf differs", "leaves differ")}
  <p data-testid="lab-trees" data-keys={keys.length} data-leaves={leaves.length}>
    {#if root.left === root.right}
      The roots are equal: {trees.mine.records.length === 0
        ? `neither ${leftLabel} nor ${rightLabel} has a record here`
        : `${leftLabel} and ${rightLabel} have the same ${count(trees.mine.records.length, "record")}`}, so nothing
      below is compared.
    {:else}
      {count(leaves.length, "leaf", "leaves")} of {FANOUT ** DEPTH}
      {leaves.length === 1 ? "differs" : "differ"}, with {count(keys.length, "key")} behind {leaves.length === 1
        ? "it"
        : "them"}. {leftLabel} has {count(trees.mine.records.length, "record")} here, {rightLabel}
      {trees.theirs.records.length}.
    {/if}
  </p>

  <div class="tiles" style:--tile="15rem">
    {#each [{ node: left, side: "left" }, { node: right, side: "right" }] as const as { node, side } (side)}
      <figure>
        <figcaption>
          <strong>{nodeLabel(node.name)}</strong> <span class="small soft numbers">root {digestWords(root[side])}</span>
        </figcaption>
        <svg
          class="drawing"
          viewBox="0 0 {WIDTH} {ROW * (DEPTH + 1) + 16}"
          role="img"
          aria-label="Tree of {nodeLabel(node.name)}: {differing}; the list below says the same"
          data-testid="lab-tree-{side}-picture"
        >
          <defs>
            <pattern
              id="tree-hatch-{side}"
              width="8"
              height="8"
              patternUnits="userSpaceOnUse"
              patternTransform="rotate(45)"
            >
              <rect width="8" height="8" class="paper" /><rect width="3" height="8" class="stripe" />
            </pattern>
          </defs>
          {#each cellsOf(root, side) as { branch, x, width, look } (`${branch.level} ${branch.index}`)}
            {@const isLeaf = branch.level === DEPTH}
            <rect
              x={isLeaf ? x + width / 2 - 2.5 : x + 0.5}
              y={branch.level * ROW + 1}
              width={isLeaf ? 5 : width - 1}
              height={ROW - 4}
              rx={isLeaf ? 0 : 3}
              class="cell {look}"
              class:hidden={isLeaf && look === "nothing" && branch.left === branch.right}
              class:quiet={isLeaf && look === "equal"}
              fill={look === "differs" ? `url(#tree-hatch-${side})` : undefined}
              data-level={branch.level}
              data-index={branch.index}
              data-look={look}
              data-differs={differsBelow(branch)}
            />
            {#if isLeaf && differsBelow(branch)}
              {@const middle = x + width / 2}
              <path d="M{middle} {ROW * (DEPTH + 1)}l6 12h-12z" class="pointer" />
            {/if}
          {/each}
        </svg>
      </figure>
    {/each}
  </div>
  <p class="small soft">
    From top to bottom: the root, its {FANOUT} branches, their branches, and the leaves. Hatched parts differ and are opened.
    Grey parts are equal and stay closed. Dashed parts are empty. A triangle points to a leaf that differs.
  </p>

  <details open>
    <summary>As a list, with the keys</summary>
    <ul class="branches small" data-testid="lab-tree-list">{@render opened(root)}</ul>
    {#if leaves.length > LEAVES_SHOWN}
      <p class="small soft">The first {LEAVES_SHOWN} of {leaves.length} leaves that differ are opened.</p>
    {/if}
  </details>
{/if}

{#snippet opened(branch: Branch)}
  <li>
    {branchWord(branch)}
    {#if branch.left === branch.right}are equal: {digestWords(branch.left)}.
    {:else}
      {branch.level === 0 ? "differ" : "differs"}:
      <span class="numbers">{leftLabel} {digestWords(branch.left)}, {rightLabel} {digestWords(branch.right)}</span>
      {#if branch.level === DEPTH}
        {@const found = keysAt(branch.index)}
        <ul class="keys breaks">
          {#each found.slice(0, KEYS_PER_LEAF) as difference (difference.key)}
            <li>
              <button
                class="plain"
                aria-pressed={session.key === difference.key}
                data-tree-key={difference.key}
                onclick={() => (session.key = difference.key)}
              >
                <code>{difference.key}</code>
              </button>
              {leftLabel}
              {STANDING_WORDS[difference.left]}; {rightLabel}
              {STANDING_WORDS[difference.right]}
            </li>
          {:else}
            <li>The records are equal: a checksum was wrong.</li>
          {/each}
          {#if found.length > KEYS_PER_LEAF}<li class="soft">and more</li>{/if}
        </ul>
      {:else}
        {@const shut = branch.children.filter((child) => !differsBelow(child)).length}
        <ul>
          {#each branch.children as child (child.index)}
            {#if differsBelow(child) && isListed(child)}{@render opened(child)}{/if}
          {/each}
          {#if shut > 0}<li class="soft">{count(shut, "equal one stays", "equal ones stay")} closed.</li>{/if}
        </ul>
      {/if}
    {/if}
  </li>
{/snippet}

{#snippet cost(id: string, words: string, parts: readonly Cost[])}
  {@const sum = (of: keyof Cost) => parts.reduce((all, part) => all + part[of], 0)}
  <FigureRow heading={words} cells={[sum("messages"), sum("bytes")]} data-cost={id} data-bytes={sum("bytes")} />
{/snippet}

{#if costs !== undefined}
  <Table
    label="What it costs"
    caption="What it costs to make the two equal: a rehearsal of the real exchange on copies of their disks"
    columns={["What", "Messages", "Bytes"]}
    numbers
    data-testid="lab-tree-costs"
    data-outcome={costs.outcome}
    data-evened={costs.evened}
  >
    {@render cost("walking", "checksums, from the root down", [costs.walking])}
    {@render cost("listing", "the keys of the leaves that differ", [costs.listing])}
    {@render cost("moving", "the records that differ", [costs.moving])}
    {@render cost("trees", "with the trees, in total", [costs.walking, costs.listing, costs.moving])}
    {@render cost("listing-all", "without trees: list all keys, then move the same records", [
      costs.listingAll,
      costs.moving,
    ])}
    {@render cost("sending-all", "without trees: each node sends all its records", [costs.sendingAll])}
  </Table>
  <p class="small" data-testid="lab-tree-saved">
    {#if spent < costs.sendingAll.bytes}
      The trees save {costs.sendingAll.bytes - spent} of {costs.sendingAll.bytes} bytes compared with sending everything.
    {:else}
      With so few records the trees cost {spent - costs.sendingAll.bytes} bytes more than sending everything. Their cost grows
      with the difference, not with the amount of data: write more keys and look again.
    {/if}
    Here one partition is compared alone. Real nodes compare all partitions that they share at once.
  </p>
{/if}

<section class="stack" aria-label="Their latest real comparisons">
  <h2 class="minor">Their latest real comparisons</h2>
  {#if talks.length === 0}
    <p class="soft small">None among the messages that are still kept.</p>
  {:else}
    <ul class="stack small" data-testid="lab-tree-talks">
      {#each talks as talk (talk.from)}
        {@const moved = talk.records === 0 ? "" : `, ${count(talk.records, "record")} moved`}
        <li data-messages={talk.messages} data-bytes={talk.bytes} data-from={talk.from}>
          <strong class="numbers">{momentWords(talk.from)}</strong>: {count(talk.messages, "message")},
          {count(talk.bytes, "byte")}{moved}{talk.lost === 0 ? "" : `, ${talk.lost} lost on the way`}.
          <span class="soft">{talk.kinds.map((each) => `${each.count} ${each.kind}`).join(", ")}</span>
        </li>
      {/each}
    </ul>
  {/if}
  <p class="small soft">
    Two nodes first ask for each other’s log of recent writes. They compare the trees of all partitions that both hold
    if the log does not reach back far enough, and also from time to time.
  </p>
</section>

<style>
  :global([data-cost="trees"]) {
    font-weight: 700;
  }
  .cell.equal {
    fill: var(--line);
  }
  .cell.differs {
    stroke: var(--fault);
    stroke-width: 1.5;
  }
  .cell.nothing {
    fill: none;
    stroke: var(--soft);
    stroke-dasharray: 3 3;
  }
  .cell.quiet {
    opacity: 0.6;
  }
  .cell.hidden {
    visibility: hidden;
  }
  .paper {
    fill: var(--fault-paper);
  }
  .stripe,
  .pointer {
    fill: var(--fault);
  }
  .branches ul {
    padding-left: var(--gap);
    border-left: 1px solid var(--line);
  }
  .keys button[aria-pressed="true"] {
    border-color: var(--act);
  }
  :global([data-cost]:not([data-cost="trees"]) th) {
    font-weight: 400;
  }
</style>
