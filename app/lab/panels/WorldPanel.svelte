<!-- World-wide controls: a link to this run, network partitions, message loss, the server, load, and a new cluster. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { fragmentOfPlace } from "../place.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import Choice from "./Choice.svelte";
  import { encodeRun } from "../model/time/run-link.ts";
  import { COPY_BYTES_DEFAULT } from "../model/worlds/options.ts";

  let { session }: { session: LabSession } = $props();

  const scene = $derived(session.scene);
  const given = untrack(() => session.options);
  let size = $state(given.nodes.filter(({ capacity }) => capacity > 0).length);
  let zones = $state(new Set(given.nodes.flatMap(({ capacity, zone }) => (capacity > 0 ? [zone] : []))).size);
  let n = $state(given.parameters.n);
  let r = $state(given.parameters.r);
  let w = $state(given.parameters.w);
  let placement = $state<1 | 2 | 3>(given.parameters.placement);
  let partitions = $state(given.parameters.partitions);
  let seed = $state(given.seed);
  let loss = $state(0);
  let latency = $state(0);
  let server = $state(given.nodes.some(({ capacity }) => capacity === 0));
  let keepsCopies = $state(given.copyBytesMax !== undefined);
  let sideA = $state<readonly string[]>([]);
  let copied = $state("");

  let perSecond = $state(20);
  let readsPercent = $state(80);
  let hot = $state(false);

  const LOAD = { bucket: "load", keys: 100, forMs: 600_000 } as const;
  const load = $derived(scene.world.load);

  const up = $derived(scene.nodes.filter(({ state }) => state !== "gone" && state !== "wiped"));
  const other = $derived(up.map(({ name }) => name).filter((name) => !sideA.includes(name)));

  function begin(event: SubmitEvent): void {
    event.preventDefault();
    const nodes = Array.from({ length: size }, (_, i) => ({
      name: size <= 26 ? String.fromCharCode(97 + i) : `n${i + 1}`,
      capacity: 1,
      zone: `z${(i % Math.max(1, zones)) + 1}`,
    }));
    // The server comes last, so that the ring is the same without it.
    if (server) nodes.push({ name: "srv", capacity: 0, zone: "srv" });
    const tokensPerNode = placement === 3 ? 0 : Math.max(1, Math.round(partitions / size));
    const parameters = { n, r, w, partitions, placement, tokensPerNode };
    const copyBytesMax = keepsCopies ? (given.copyBytesMax ?? COPY_BYTES_DEFAULT) : undefined;
    session.begin({ ...session.options, seed, nodes, parameters, copyBytesMax });
  }
  function toggle(name: string): void {
    sideA = sideA.includes(name) ? sideA.filter((each) => each !== name) : [...sideA, name];
  }
  /** The load uses the seed of the run, so that the same run has the same callers. */
  function ask(rate: number): void {
    session.act({ do: "load", ...LOAD, perSecond: rate, readsPercent, zipf: hot, seed: session.options.seed });
  }
  async function share(): Promise<void> {
    const { seeded } = session;
    const place =
      seeded === undefined
        ? fragmentOfPlace({ page: "free", run: encodeRun(session.link!), key: session.key })
        : fragmentOfPlace({ page: "seed", ...seeded.place, at: scene.now });
    const link = `${location.href.split("#")[0] ?? ""}${place}`;
    history.replaceState(history.state, "", link);
    await navigator.clipboard.writeText(link).then(
      () => (copied = "Copied: a link to this run at this moment."),
      () => (copied = "The link is in the address bar now; copy it from there."),
    );
  }
</script>

{#if scene.world.kind !== "tabs"}
  <section class="stack">
    <h2 class="minor">This run</h2>
    <div class="row">
      <button data-testid="lab-share" onclick={share}>Copy a link to this moment</button>
      <span role="status" class="small soft">{copied}</span>
    </div>
  </section>
{/if}

{#if scene.world.abilities.has("cut")}
  <section class="stack">
    <h2 class="minor">Cut the network in two</h2>
    <p class="small soft">Choose one side. All other nodes are on the other.</p>
    <div class="row" role="group" aria-label="One side">
      {#each up as node (node.id)}
        <button aria-pressed={sideA.includes(node.name)} class="chip" onclick={() => toggle(node.name)}>
          {nodeLabel(node.name)}
        </button>
      {/each}
    </div>
    <div class="row">
      <button
        data-testid="lab-cut"
        disabled={sideA.length === 0 || other.length === 0}
        onclick={() => session.act({ do: "cut", side: sideA, other })}
      >
        Cut
      </button>
      <button
        data-testid="lab-cut-one-way"
        disabled={sideA.length === 0 || other.length === 0}
        onclick={() => session.act({ do: "cut-one-way", from: sideA, to: other })}
      >
        Cut one way: this side hears, but is not heard
      </button>
      <button data-testid="lab-heal" disabled={scene.cuts.length === 0} onclick={() => session.act({ do: "heal" })}>
        Heal
      </button>
    </div>
    <label>
      Messages lost on the way: {loss}%
      <input
        type="range"
        min="0"
        max="50"
        bind:value={loss}
        onchange={() => session.act({ do: "loss", perMille: loss * 10 })}
        data-testid="lab-loss"
      />
    </label>
    {#if scene.world.abilities.has("latency")}
      <label>
        Delay that each node adds to what it sends and to what it receives: {latency} ms
        <input
          type="range"
          min="0"
          max="1000"
          step="50"
          bind:value={latency}
          onchange={() => session.act({ do: "latency", nodes: up.map(({ name }) => name), byMs: latency })}
          data-testid="lab-latency"
        />
      </label>
    {/if}
  </section>
{/if}

{#if scene.world.abilities.has("server")}
  {const isDown = $derived(scene.world.serverDown === true)}
  <section class="stack">
    <h2 class="minor">The server</h2>
    <p class="small soft">
      It introduces nodes to each other and keeps no data. Without it, the members continue. A new node waits for the
      server, or for a member that introduces it.
      {#if session.live !== undefined}
        Here “Stop the server” disconnects each tab of this browser from it. The server itself keeps running, and a tab
        that you open now still finds it.
      {/if}
    </p>
    <div class="row">
      <button data-testid="lab-server" data-down={isDown} onclick={() => session.act({ do: "server", down: !isDown })}>
        {isDown ? "Start the server again" : "Stop the server"}
      </button>
    </div>
  </section>
{/if}

{#if scene.world.abilities.has("load")}
  <section class="stack">
    <h2 class="minor">Load</h2>
    <p class="small soft">
      Simulated callers at random nodes read and write {LOAD.keys} keys of the bucket (group of keys)
      <code>{LOAD.bucket}</code>, for ten minutes of simulated time or until you stop them. Their requests are counted,
      and the trace marks them.
    </p>
    <div class="fields">
      <label>
        Requests a second
        <input type="number" min="1" max="500" bind:value={perSecond} data-testid="lab-load-rate" />
      </label>
      <label>
        Reads, in percent
        <input type="number" min="0" max="100" bind:value={readsPercent} data-testid="lab-load-reads" />
      </label>
      <label class="row">
        <input type="checkbox" bind:checked={hot} data-testid="lab-load-hot" /> a few keys are very popular
      </label>
    </div>
    <div class="row">
      <button data-testid="lab-load-start" onclick={() => ask(perSecond)}>
        {load === undefined ? "Start" : "Change"}
      </button>
      <button data-testid="lab-load-stop" disabled={load === undefined} onclick={() => ask(0)}>Stop</button>
      <span class="small soft numbers" data-testid="lab-load" data-asked={load?.asked ?? 0}>
        {#if load === undefined}
          No load is running.
        {:else}
          {load.act.perSecond} a second: {load.asked} asked, {load.answered} answered, {load.failed} failed.
        {/if}
      </span>
    </div>
  </section>
{/if}

{#if session.seeded !== undefined}
  <p class="small soft" data-testid="lab-no-run">
    This is one run of the simulator. Its seed decides the cluster, the faults and the requests. You cannot change it,
    but you can play it, go back in time and look at everything.
  </p>
{:else if session.traced !== undefined}
  <p class="small soft" data-testid="lab-no-run">
    This is the trace of a test that has ended. You cannot change it, but you can play it, go back in time and look at
    everything.
  </p>
{:else if session.live !== undefined}
  <p class="small soft" data-testid="lab-no-run">
    Real tabs have no seed. They cannot be started again from the beginning, taken back in time or copied as a link. A
    simulated cluster can.
  </p>
{:else}
  <form class="stack" onsubmit={begin}>
    <h2 class="minor">A new cluster</h2>
    <div class="fields">
      <label>Nodes <input type="number" min="1" max="128" bind:value={size} data-testid="lab-size" /></label>
      <label>Zones <input type="number" min="1" max="128" bind:value={zones} /></label>
      <label>N, copies of each key <input type="number" min="1" max="9" bind:value={n} data-testid="lab-n" /></label>
      <label>R, answers to a get <input type="number" min="1" max="9" bind:value={r} data-testid="lab-r" /></label>
      <label>W, answers to a put <input type="number" min="1" max="9" bind:value={w} data-testid="lab-w" /></label>
      <Choice label="Partitions, the parts of the ring" of={[8, 16, 32, 64, 128, 256]} bind:value={partitions} />
      <label>
        Placement
        <select bind:value={placement} data-testid="lab-placement">
          <option value={1}>1: random tokens, split by them</option>
          <option value={2}>2: random tokens, equal partitions</option>
          <option value={3}>3: equal shares, equal partitions</option>
        </select>
      </label>
      <label>
        Seed of the random draws
        <input type="number" min="0" max="4294967295" bind:value={seed} data-testid="lab-seed" />
      </label>
    </div>
    <label class="row">
      <input type="checkbox" bind:checked={server} data-testid="lab-with-server" />
      with a server outside of the ring, which introduces nodes and keeps no data
    </label>
    <label class="row">
      <input type="checkbox" bind:checked={keepsCopies} data-testid="lab-with-copies" />
      with extra copies of all keys on every node, as real tabs keep while the data is small; not in the paper
    </label>
    <button class="primary" data-testid="lab-begin">Start this cluster</button>
    <p class="small soft">
      The same seed and the same actions give the same run, message for message. The new cluster replaces the present
      one. Copy its link first if you want to keep it.
    </p>
  </form>
{/if}

<style>
  .chip {
    min-width: var(--touch);
  }
  .chip[aria-pressed="true"] {
    border-color: var(--fault);
    background: var(--fault-paper);
    color: var(--fault);
  }
</style>
