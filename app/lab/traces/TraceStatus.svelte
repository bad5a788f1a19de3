<!-- Names the test and its error, lists the faults at the time shown, and jumps to the test's actions. -->
<script lang="ts">
  import { onMount } from "svelte";
  import type { TestTrace } from "../model/tabs/test-trace.ts";
  import { momentAt } from "../model/time/value-history.ts";
  import { isUp } from "../model/worlds/world.ts";
  import { listed } from "../../shared/words.ts";
  import { momentWords } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import { OPEN_FILTER } from "../panels/wire-log.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { faultWords } from "../tabs/fault-words.ts";

  let { session, trace, close }: { session: LabSession; trace: TestTrace; close: () => void } = $props();

  const [WRITES_SHOWN_MAX, KEYS_OFFERED_MAX] = [3, 1_000];

  // Hardly any message is in flight at the end, so the log begins with all of them.
  onMount(() => void (session.wire = { ...OPEN_FILTER, fate: "any" }));

  const offered: readonly string[] = $derived(trace.keys.slice(0, KEYS_OFFERED_MAX));
  const scene = $derived(session.scene);
  const moments = $derived([
    ...trace.actions.filter(({ at }) => at >= scene.beginsAt),
    { at: scene.endsAt, label: "The end of the test" },
  ]);
  const faults = $derived(
    trace.recording.tabs.flatMap(({ id, faults: history }) => {
      const now = momentAt(history, scene.now);
      if (now === undefined || !scene.nodes.some((node) => node.id === id && isUp(node))) return [];
      const words = faultWords(now, session.labelOf);
      return words.length === 0 ? [] : [`${session.labelOf(id)} ${listed(words)}`];
    }),
  );
  const waiting = $derived(
    [...trace.outboxes].flatMap(([device, history]) =>
      (momentAt(history, scene.now) ?? []).map((write) => ({ device: nodeLabel(device), ...write })),
    ),
  );
</script>

<section class="card row world-status" aria-label="The test" data-testid="lab-trace-status">
  <div class="about">
    {#if trace.error === undefined}
      <strong>{trace.title}</strong>
    {:else}
      <details>
        <summary>
          <span>“{trace.title}” <span class="bad">failed.</span> <u>The error</u></span>
        </summary>
        <pre class="small" data-testid="lab-trace-error">{trace.error}</pre>
      </details>
    {/if}
    <p class="small soft" data-testid="lab-trace-faults">
      {faults.length === 0 ? "No faults at this moment." : `${faults.join("; ")}.`}
    </p>
    {#each waiting.slice(0, WRITES_SHOWN_MAX) as { device, key, refusal }, i (i)}
      <p class="small" data-testid="lab-trace-outbox">
        {device} has {refusal === undefined ? "a pending" : "a refused"} write of <code>{key}</code>. {refusal}
      </p>
    {/each}
    {#if waiting.length > WRITES_SHOWN_MAX}<p class="small">More writes are waiting.</p>{/if}
    {#each trace.omissions as omission (omission)}<p class="small bad" data-testid="lab-omission">{omission}</p>{/each}
  </div>
  <label>
    <span class="unseen">Go to an action of the test</span>
    <select
      data-testid="lab-trace-actions"
      value={moments.findLastIndex(({ at }) => at <= scene.now)}
      onchange={(event) => session.seek(moments[Number(event.currentTarget.value)]?.at ?? scene.beginsAt)}
    >
      <option value={-1}>The beginning</option>
      {#each moments as { at, label }, i (i)}<option value={i}>{momentWords(at)}: {label}</option>{/each}
    </select>
  </label>
  {#if trace.keys.length > 0}
    <label style:flex-basis="13rem">
      <span class="unseen">Choose a key that the test used</span>
      <select data-testid="lab-trace-keys" bind:value={session.key}>
        {#if !offered.includes(session.key)}<option value={session.key}>The test’s keys</option>{/if}
        {#each offered as key (key)}<option value={key}>{key}</option>{/each}
      </select>
    </label>
  {/if}
  <button onclick={close}>Open another trace</button>
</section>

<style>
  .about {
    flex: 1 1 20rem;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  pre {
    white-space: pre-wrap;
  }
  label {
    flex: 0 1 20rem;
    min-width: 0;
  }
</style>
