<!-- The chosen node: its state, and everything that can be done to it. -->
<script lang="ts">
  import type { LabAction } from "../../../src/lab/worlds/actions.ts";
  import { listed } from "../../words.ts";
  import { STATE_WORDS, spanWords } from "../lab-words.ts";
  import type { LabSession } from "../session.svelte.ts";

  let { session }: { session: LabSession } = $props();

  const HOUR = 3_600_000;
  const ADDED_LATENCY_MS = 300;

  const scene = $derived(session.scene);
  const node = $derived(scene.nodes.find(({ name }) => name === session.node));
  const view = $derived(node === undefined ? undefined : (void scene.number, scene.world.viewOf(node.id)));
  const isUp = $derived(node !== undefined && (node.state === "running" || node.state === "frozen"));
  const others = $derived(
    scene.nodes.filter(({ name, state }) => name !== session.node && (state === "running" || state === "frozen")),
  );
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

  /** What this world can do. Buttons for anything else are grey. */
  const can = $derived(scene.world.abilities);
  const isLimited = $derived(session.live !== undefined && !can.has("crash"));
  const server = $derived(scene.nodes.find(({ isServer }) => isServer));

  function act(what: LabAction): void {
    session.act(what);
  }
  function cutOff(name: string): void {
    act({ do: "cut", side: [name], other: others.map((other) => other.name) });
  }
  /** The first name that no node has had. */
  function freshName(): string {
    const taken = new Set(scene.nodes.map(({ name }) => name));
    for (let i = 1; ; i++) if (!taken.has(`n${i}`)) return `n${i}`;
  }
  /** Adds a node. The server introduces it, if there is one; with `byMember`, a member does. */
  function join(light: boolean, byMember = false): void {
    const name = freshName();
    const member = scene.nodes.find(
      ({ state, isLight, isServer }) => state === "running" && !isLight && !isServer,
    )?.name;
    const via = byMember ? member : (server?.name ?? member);
    if (via === undefined) return;
    if (session.act({ do: "join", name, capacity: light ? 0 : 1, zone: name, via, light })) session.node = name;
  }
</script>

{#if node === undefined}
  <p class="soft">Choose a node on the ring.</p>
{:else}
  <p data-testid="lab-node-state" data-state={node.state}>
    <strong>{node.name}</strong> is {STATE_WORDS[node.state]}; zone {node.zone}, capacity {node.capacity}{node.isLight
      ? ", a light client"
      : node.isServer
        ? `, the server: it introduces nodes and keeps ${node.capacity > 0 ? "a copy of all" : "no"} data`
        : ""}.
    {#if ailments.length > 0}<span class="ails">{listed(ailments)}.</span>{/if}
  </p>
  {#if view !== undefined}
    <dl class="facts numbers">
      <div>
        <dt>Phase</dt>
        <dd>{view.phase}</dd>
      </div>
      <div>
        <dt>Requests under way</dt>
        <dd>{view.requests}</dd>
      </div>
      <div>
        <dt>Hints kept for others</dt>
        <dd>{view.hintsOwed}</dd>
      </div>
      <div>
        <dt>Partitions still to copy</dt>
        <dd>{view.owed}</dd>
      </div>
      <div>
        <dt>Hears</dt>
        <dd>{view.peers.filter(({ reachability }) => reachability === "up").length} of {view.peers.length}</dd>
      </div>
      <div>
        <dt>Background work</dt>
        <dd>{Math.round(view.background.share * 100)}% of full speed</dd>
      </div>
    </dl>
  {/if}

  {#if isLimited}
    <p class="small soft" data-testid="lab-limits">
      This page cannot do to a real tab what the grey buttons say. To crash or hide a tab, or to delete its data, use
      the browser. “Freeze” stops only the tab’s node: its page and its links continue, so the others see the links but
      get no answers. You can open more tabs at the top of this page.
    </p>
  {/if}
  <div class="groups" data-testid="lab-faults">
    <fieldset>
      <legend>Process</legend>
      {#if isUp}
        <button data-act="crash" disabled={!can.has("crash")} onclick={() => act({ do: "crash", node: node.name })}
          >Crash</button
        >
        <button data-act="close" onclick={() => act({ do: "close", node: node.name })}>Close the tab</button>
        {#if node.state === "frozen"}
          <button data-act="thaw" disabled={!can.has("thaw")} onclick={() => act({ do: "thaw", node: node.name })}
            >Unfreeze</button
          >
        {:else}
          <button
            data-act="freeze"
            disabled={!can.has("freeze")}
            onclick={() => act({ do: "freeze", node: node.name, forMs: HOUR })}>Freeze</button
          >
        {/if}
        {#if node.hidden}
          <button data-act="unhide" disabled={!can.has("unhide")} onclick={() => act({ do: "unhide", node: node.name })}
            >To the foreground</button
          >
        {:else}
          <button
            data-act="hide"
            disabled={!can.has("hide")}
            onclick={() => act({ do: "hide", node: node.name, throttleMs: 1_000 })}>To the background</button
          >
        {/if}
      {:else if node.state === "down"}
        <button data-act="restart" class="primary" onclick={() => act({ do: "restart", node: node.name })}
          >Start again</button
        >
      {/if}
    </fieldset>
    {#if node.state !== "gone" && node.state !== "wiped"}
      <fieldset>
        <legend>Network</legend>
        <button data-act="cut" onclick={() => cutOff(node.name)}>Cut off</button>
        <button
          data-act="cut-one-way"
          onclick={() => act({ do: "cut-one-way", from: [node.name], to: others.map((other) => other.name) })}
        >
          Cut what it sends
        </button>
        <button data-act="heal" disabled={scene.cuts.length === 0} onclick={() => act({ do: "heal" })}
          >Heal all cuts</button
        >
        <button
          data-act="slow"
          disabled={!can.has("slow")}
          onclick={() => act({ do: "slow", node: node.name, factor: node.networkSlowness > 1 ? 1 : 20 })}
        >
          {node.networkSlowness > 1 ? "Usual speed" : "20 times slower"}
        </button>
        <button
          data-act="latency"
          disabled={!can.has("latency")}
          onclick={() =>
            act({ do: "latency", nodes: [node.name], byMs: node.addedLatencyMs > 0 ? 0 : ADDED_LATENCY_MS })}
        >
          {node.addedLatencyMs > 0 ? "No added latency" : `Add ${ADDED_LATENCY_MS} ms each way`}
        </button>
        <button
          data-act="gray"
          disabled={!can.has("gray")}
          onclick={() => act({ do: "gray", node: node.name, byMs: node.grayMs > 0 ? 0 : undefined })}
        >
          {node.grayMs > 0 ? "Answer requests again" : "Answer pings only"}
        </button>
      </fieldset>
      <fieldset>
        <legend>Disk and clock</legend>
        <button
          data-act="disk-full"
          disabled={!can.has("disk-full")}
          onclick={() => act({ do: "disk-full", node: node.name, full: !node.diskFull })}
        >
          {node.diskFull ? "Make room" : "Fill the disk"}
        </button>
        <button
          data-act="disk-slow"
          disabled={!can.has("disk-slow")}
          onclick={() => act({ do: "disk-slow", node: node.name, factor: node.diskSlowness > 1 ? 1 : 50 })}
        >
          {node.diskSlowness > 1 ? "Usual disk" : "Slow the disk"}
        </button>
        <button
          data-act="flip-bit"
          disabled={!can.has("flip-bit")}
          onclick={() => act({ do: "flip-bit", node: node.name, key: session.key })}>Flip a bit of the key</button
        >
        <button
          data-act="skew"
          disabled={!can.has("skew")}
          onclick={() => act({ do: "skew", node: node.name, byMs: node.clockSkewMs === 0 ? -HOUR : 0 })}
        >
          {node.clockSkewMs === 0 ? "Set the clock back an hour" : "Correct the clock"}
        </button>
        {#if !node.isLight}
          <button
            data-act="wipe"
            disabled={!can.has("wipe")}
            class="danger"
            onclick={() => act({ do: "wipe", node: node.name, successor: freshName() })}>Lose the disk</button
          >
        {/if}
      </fieldset>
    {/if}
    <fieldset>
      <legend>More nodes</legend>
      <button data-act="join" disabled={!can.has("join")} onclick={() => join(false)}>Add a node</button>
      {#if server !== undefined && can.has("join")}
        <button data-act="join-by-member" onclick={() => join(false, true)}>Add a node through a member</button>
      {/if}
      <button data-act="join-light" disabled={!can.has("join")} onclick={() => join(true)}>Add a light client</button>
    </fieldset>
  </div>
{/if}

<style>
  p {
    overflow-wrap: anywhere;
  }
  .ails {
    color: var(--fault);
    font-weight: 600;
  }
  .facts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(7rem, 1fr));
    gap: var(--gap-s) var(--gap);
  }
  dt {
    color: var(--soft);
    font-size: var(--small);
  }
  .groups {
    display: grid;
    gap: var(--gap);
  }
  fieldset {
    display: flex;
    flex-wrap: wrap;
    gap: var(--gap-s);
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    margin-bottom: 0.25rem;
    padding: 0;
    color: var(--soft);
    font-size: var(--small);
  }
</style>
