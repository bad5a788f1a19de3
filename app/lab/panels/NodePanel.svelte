<!-- The chosen node: its state, and everything that can be done to it. -->
<script lang="ts">
  import type { LabAction } from "../model/worlds/actions.ts";
  import { listed } from "../../shared/words.ts";
  import { STATE_WORDS, spanWords } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { isServing, isUp } from "../model/worlds/world.ts";

  let { session }: { session: LabSession } = $props();

  const HOUR = 3_600_000;
  const ADDED_LATENCY_MS = 300;

  const scene = $derived(session.scene);
  const node = $derived(scene.nodes.find(({ name }) => name === session.node));
  const view = $derived(node === undefined ? undefined : scene.world.viewOf(node.id));
  const others = $derived(scene.nodes.filter((each) => each !== node && isUp(each)).map(({ name }) => name));
  const ailments = $derived.by(() => {
    if (node === undefined) return [];
    return [
      ...(node.hidden ? ["its tab is in the background"] : []),
      ...(node.clockSkewMs === 0 ? [] : [`its clock is wrong by ${spanWords(Math.abs(node.clockSkewMs))}`]),
      ...(node.diskFull ? ["its disk is full"] : []),
      ...(node.diskSlowness > 1 ? [`its disk is ${node.diskSlowness} times slower`] : []),
      ...(node.networkSlowness > 1 ? [`its network is ${node.networkSlowness} times slower`] : []),
      ...(node.addedLatencyMs > 0 ? [`its messages take ${spanWords(node.addedLatencyMs)} longer each way`] : []),
      ...(node.grayMs > 0 ? ["it answers pings, but not requests"] : []),
    ];
  });

  /** The actions that this world supports. Buttons for other actions are disabled. */
  const can = $derived(scene.world.abilities);
  const isLimited = $derived(session.live !== undefined && !can.has("crash"));
  const server = $derived(scene.nodes.find(({ isServer }) => isServer));

  /** Adds a node. The server introduces it, if there is one; with `byMember`, a member does. */
  function join(light: boolean, byMember = false): void {
    const name = session.freshName();
    const member = scene.nodes.find((each) => isServing(each) && !each.isServer)?.name;
    const via = byMember ? member : (server?.name ?? member);
    if (via === undefined) return;
    if (session.act({ do: "join", name, capacity: light ? 0 : 1, zone: name, via, light })) session.node = name;
  }
</script>

{#snippet fact(term: string, value: string | number)}
  <div>
    <dt class="small soft">{term}</dt>
    <dd>{value}</dd>
  </div>
{/snippet}
{#snippet action(words: string, act: LabAction, { look = "", enabled = can.has(act.do) } = {})}
  <button data-act={act.do} class={look} disabled={!enabled} onclick={() => session.act(act)}>{words}</button>
{/snippet}

{#if node === undefined}
  <p class="soft">Choose a node on the ring.</p>
{:else}
  {const { name } = $derived(node)}
  <p data-testid="lab-node-state" data-state={node.state}>
    <strong>{nodeLabel(name)}</strong> is {STATE_WORDS[node.state]}; zone {node.zone}, capacity
    {node.capacity}{node.isLight
      ? ", a light client"
      : node.isServer
        ? `, the server: it introduces nodes and keeps ${node.capacity > 0 ? "a copy of all" : "no"} data`
        : ""}.
    {#if ailments.length > 0}<span class="bad">{listed(ailments)}.</span>{/if}
  </p>
  {#if view !== undefined}
    {const heard = $derived(view.peers.filter(({ reachability }) => reachability === "up"))}
    <dl class="facts numbers">
      {@render fact("Phase", view.phase)}
      {@render fact("Requests under way", view.requests)}
      {@render fact("Hints kept for others", view.hintsOwed)}
      {@render fact("Partitions still to copy", view.owed)}
      {@render fact("Extra copies", view.copies?.isWhole ? "of all other keys" : "none")}
      {@render fact("Hears", `${heard.length} of ${view.peers.length}`)}
      {@render fact("Background work", `${Math.round(view.background.share * 100)}% of full speed`)}
    </dl>
  {/if}

  {#if isLimited}
    <p class="small soft" data-testid="lab-limits">
      This page cannot do to a real tab what the grey buttons say. To crash or hide a tab, or to delete its data, use
      the browser. “Freeze” stops only the tab’s node: its page and its links continue, so the others see the links but
      get no answers. You can open more tabs at the top of this page.
    </p>
  {/if}
  {#if session.traced === undefined}
    <div class="stack" data-testid="lab-faults">
      <fieldset class="row">
        <legend>Process</legend>
        {#if isUp(node)}
          {@render action("Crash", { do: "crash", node: name })}
          {@render action("Close the tab", { do: "close", node: name }, { enabled: true })}
          {#if node.state === "frozen"}
            {@render action("Unfreeze", { do: "thaw", node: name })}
          {:else}
            {@render action("Freeze", { do: "freeze", node: name, forMs: HOUR })}
          {/if}
          {#if node.hidden}
            {@render action("To the foreground", { do: "unhide", node: name })}
          {:else}
            {@render action("To the background", { do: "hide", node: name, throttleMs: 1_000 })}
          {/if}
        {:else if node.state === "down"}
          {@render action("Start again", { do: "restart", node: name }, { look: "primary", enabled: true })}
        {/if}
      </fieldset>
      {#if node.state !== "gone" && node.state !== "wiped"}
        {const [slow, late, gray] = $derived([node.networkSlowness > 1, node.addedLatencyMs > 0, node.grayMs > 0])}
        {const [full, slowDisk, skewed] = $derived([node.diskFull, node.diskSlowness > 1, node.clockSkewMs !== 0])}
        <fieldset class="row">
          <legend>Network</legend>
          {@render action("Cut off", { do: "cut", side: [name], other: others }, { enabled: true })}
          {@render action("Cut what it sends", { do: "cut-one-way", from: [name], to: others }, { enabled: true })}
          {@render action("Heal all cuts", { do: "heal" }, { enabled: scene.cuts.length > 0 })}
          {@render action(slow ? "Usual speed" : "20 times slower", { do: "slow", node: name, factor: slow ? 1 : 20 })}
          {@render action(late ? "No added latency" : `Add ${ADDED_LATENCY_MS} ms each way`, {
            do: "latency",
            nodes: [name],
            byMs: late ? 0 : ADDED_LATENCY_MS,
          })}
          {@render action(gray ? "Answer requests again" : "Answer pings only", {
            do: "gray",
            node: name,
            byMs: gray ? 0 : undefined,
          })}
        </fieldset>
        <fieldset class="row">
          <legend>Disk and clock</legend>
          {@render action(full ? "Make room" : "Fill the disk", { do: "disk-full", node: name, full: !full })}
          {@render action(slowDisk ? "Usual disk" : "Slow the disk", {
            do: "disk-slow",
            node: name,
            factor: slowDisk ? 1 : 50,
          })}
          {@render action("Flip a bit of the key", { do: "flip-bit", node: name, key: session.key })}
          {@render action(skewed ? "Correct the clock" : "Set the clock back an hour", {
            do: "skew",
            node: name,
            byMs: skewed ? 0 : -HOUR,
          })}
          {#if !node.isLight}
            {@render action(
              "Lose the disk",
              { do: "wipe", node: name, successor: session.freshName() },
              { look: "danger" },
            )}
          {/if}
        </fieldset>
      {/if}
      <fieldset class="row">
        <legend>More nodes</legend>
        <button data-act="join" disabled={!can.has("join")} onclick={() => join(false)}>Add a node</button>
        {#if server !== undefined && can.has("join")}
          <button data-act="join-by-member" onclick={() => join(false, true)}>Add a node through a member</button>
        {/if}
        <button data-act="join-light" disabled={!can.has("join")} onclick={() => join(true)}>Add a light client</button>
      </fieldset>
    </div>
  {/if}
{/if}

<style>
  p {
    overflow-wrap: anywhere;
  }
  .facts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(7rem, 1fr));
    gap: var(--gap-s) var(--gap);
  }
  legend {
    margin-bottom: 0.25rem;
    color: var(--soft);
    font-size: var(--small);
  }
</style>
