<!-- What each element of the drawing means: the everyday word first, then the paper's. -->
<script lang="ts">
  import NodeTag from "../../cluster/NodeTag.svelte";
  import { NODE_COLOURS } from "../../components/node-marks.ts";
  import NodeName from "../../components/NodeName.svelte";
  import { FAMILIES } from "./message-families.ts";
  import Popup from "./Popup.svelte";

  let { anchor, close }: { anchor: HTMLElement; close: () => void } = $props();

  const TAGS = [
    ["copy", "book", "Its copy of the key’s value (replica)."],
    ["extra", "extra", "An extra copy at a node that does not own the key. No quorum counts it."],
    ["sibling", "book", "One of several versions that wait for a merge (siblings)."],
    ["hint", "hint", "A write that it keeps for a node that is away (hint)."],
    ["seat", "1 vote", "It is a voter of the tables, or believes that it is their leader."],
    ["fault", "slow", "What is wrong with it."],
  ] as const;
  const SIGNS = [
    [
      "M-14 5Q0 -6 14 5",
      NODE_COLOURS[0],
      7,
      "A partition of the ring, with the letter of its node (the paper’s token).",
    ],
    ["M-12 8V-3H12m-5 -4l5 4l-5 4", "var(--ink)", 2, "Starts where the key’s hash falls, and points clockwise."],
    ["M-7 -7L7 7M7 -7L-7 7", "var(--fault)", 2, "Crashed. Its disk is intact."],
    ["M-3 -9L3 -4L-3 0L3 4L-3 9", "var(--fault)", 2, "A cut: no message crosses it (network partition)."],
  ] as const;
</script>

<Popup {anchor} {close} label="Legend">
  <ul class="tight small">
    <li><NodeName name="A" mark={0} /> A node. A square one is a server; a narrow one keeps no data.</li>
    <li>
      <span class="lead" aria-hidden="true">❶④</span> Place in the preference list: owners filled, fallbacks hollow.
    </li>
    {#each TAGS as [kind, words, meaning] (kind)}
      <li>
        <span aria-hidden="true"><NodeTag {kind} {words} /></span>{meaning}
      </li>
    {/each}
    {#each SIGNS as [d, stroke, width, meaning] (d)}
      <li>
        <svg viewBox="-20 -10 40 20" aria-hidden="true">
          <path {d} {stroke} stroke-width={width} fill="none" />
        </svg>{meaning}
      </li>
    {/each}
  </ul>
  <p><strong>Messages</strong> <span class="small">Answers are hollow.</span></p>
  <ul class="tight small">
    {#each Object.values(FAMILIES) as { word, meaning, outline } (word)}
      <li>
        <svg viewBox="-20 -10 40 20" aria-hidden="true"><path d={outline} fill="var(--act)" /></svg>
        <span><strong>{word}:</strong> {meaning}</span>
      </li>
    {/each}
  </ul>
</Popup>

<style>
  li {
    display: grid;
    grid-template-columns: 4em 1fr;
    gap: var(--gap-s);
    align-items: center;
    line-height: 1.3;
  }
  li > :global(:first-child) {
    justify-self: center;
    white-space: nowrap;
  }
</style>
