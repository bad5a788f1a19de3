<!-- The bytes of the key's record on a disk and of the chosen message, with every field explained. -->
<script lang="ts">
  import type { Key } from "../../../src/core/protocol/identifiers.ts";
  import { mapOfLetter, mapOfRecord } from "../../../src/lab/views/byte-fields.ts";
  import FieldDump from "./FieldDump.svelte";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import Choice from "./Choice.svelte";

  let { session }: { session: LabSession } = $props();

  let chosen = $state<string | undefined>();

  const scene = $derived(session.scene);
  const keepers = $derived(
    scene.nodes.flatMap((node) => {
      const found = scene.world.recordsOf(node.id, session.key as Key);
      return found.record === undefined && !found.damaged ? [] : [{ node, ...found }];
    }),
  );
  const keeper = $derived(keepers.find(({ node }) => node.name === chosen) ?? keepers[0]);
  const stored = $derived(
    keeper?.record === undefined ? undefined : mapOfRecord({ set: keeper.record, minted: keeper.minted }),
  );
  const flight = $derived(scene.world.flights.find(({ id }) => id === session.flight));
  const letter = $derived(flight === undefined ? undefined : scene.world.letterOf(flight.id));
  const sent = $derived(letter === undefined ? undefined : mapOfLetter(letter));

  const NODE_DIGITS = 32;
  const ACTOR_DIGITS = 48;
  function nameOf(value: string): string {
    const node = scene.nodes.find(({ id }) => value.startsWith(id));
    if (node === undefined) return value;
    if (value.length === NODE_DIGITS) return `${nodeLabel(node.name)} (${value})`;
    return value.length === ACTOR_DIGITS ? `${nodeLabel(node.name)}, start ${value.slice(NODE_DIGITS)}` : value;
  }
</script>

<section class="stack" aria-label="The record" data-testid="lab-record-bytes">
  <h2 class="minor">The record of <code>{session.key}</code></h2>
  {#if keeper === undefined}
    <p class="soft">No disk has a record of this key. Write it first.</p>
  {:else}
    {@const names = keepers.map(({ node }) => node.name)}
    <Choice
      label="On the disk of"
      of={names}
      words={nodeLabel}
      value={keeper.node.name}
      pick={(name: string) => (chosen = name)}
      testid="lab-keeper"
    />
    {#if stored === undefined}
      <p class="bad">Damaged: its checksum does not match, so no node reads it.</p>
    {:else}
      <FieldDump
        {...stored}
        label="The record of {session.key} on the disk of {nodeLabel(keeper.node.name)}"
        {nameOf}
      />
    {/if}
  {/if}
</section>

<section class="stack" aria-label="The message" data-testid="lab-message-bytes">
  <h2 class="minor">The chosen message</h2>
  {#if flight === undefined}
    <p class="soft">Choose a message on the ring or in the Messages panel.</p>
  {:else if sent === undefined}
    <p class="soft">Its content is no longer known.</p>
  {:else}
    <p class="small">{session.labelOf(flight.from)} → {session.labelOf(flight.to)}: {flight.kind}</p>
    <FieldDump {...sent} label="The bytes of this {flight.kind}" {nameOf} />
  {/if}
</section>

<p class="small soft">
  The product’s own encoder writes these bytes, and its decoder names them. Simulated messages travel unencoded. Between
  tabs, these bytes are encrypted and share a frame with others.
</p>
