<!-- A label at a node: a value, a hint, a vote, a fault, a note, or something that is not known. -->
<script lang="ts">
  import type { Tag } from "./cluster-picture.ts";

  let { kind, words, colour }: Tag = $props();
</script>

<span data-tag={kind} style:color={colour}>{words}</span>

<style>
  [data-tag] {
    padding: 0 0.35em;
    border: max(1px, 0.08em) solid;
    border-radius: 0.35em;
    background: var(--card);
    font-size: 0.92em;
    overflow-wrap: anywhere;
  }
  [data-tag="sibling"] {
    border-style: dashed;
  }
  [data-tag="extra"] {
    border-color: color-mix(in srgb, var(--soft) 45%, transparent);
    color: var(--soft);
    font-style: italic;
    font-weight: 400;
  }
  [data-tag="plain"],
  [data-tag="unknown"] {
    border-style: dotted;
    color: var(--soft);
    font-weight: 400;
  }
  [data-tag="plain"] {
    padding: 0 0.1em;
    border-color: transparent;
  }
  [data-tag="hint"] {
    background: var(--heed-paper);
    color: var(--heed);
  }
  [data-tag="seat"] {
    border-radius: 0.8em;
    color: var(--act);
  }
  [data-tag="fault"] {
    background: var(--fault-paper);
    color: var(--fault);
  }
  [data-tag="note"] {
    border-color: var(--ink);
    border-radius: 0.8em;
    background: var(--ink);
    color: var(--card);
  }
</style>
