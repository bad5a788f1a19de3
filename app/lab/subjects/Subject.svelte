<!--
  Draws a subject, or the cluster if there is none. It fills its parent, which must have a height of its own.

  The font size follows the box, so that every drawing has at least 30em by 22em. Drawings are sized in em, or use a
  viewBox of 600 by 440 in which 20 is 1em. Text of 1em is then readable on a phone and from the back of a room.
-->
<script lang="ts" module>
  import type { Component } from "svelte";
  import type { LabSession } from "../session.svelte.ts";
  import type { Subject } from "./subject.ts";

  type Drawing = Component<{ subject: Subject; session: LabSession }>;
  const drawings = import.meta.glob<Drawing>("./drawings/*.svelte", { eager: true, import: "default" });
</script>

<script lang="ts">
  import WorldFigure from "../bench/WorldFigure.svelte";

  let { subject, session }: { subject: Subject | undefined; session: LabSession } = $props();

  const Drawn = $derived(subject && drawings[`./drawings/${subject.of}.svelte`]);
</script>

<div class="box" role="img" aria-label={subject?.says ?? "The cluster"} data-testid="subject" data-of={subject?.of}>
  <div class="drawn" inert>
    {#if subject && Drawn}
      <Drawn {subject} {session} />
    {:else}
      <WorldFigure {session} />
    {/if}
  </div>
</div>

<style>
  .box {
    width: 100%;
    height: 100%;
    container-type: size;
  }
  .drawn {
    --ring: 100cqh;
    --cluster-height: 100cqh;
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    place-items: center;
    height: 100%;
    font-size: min(100cqw / 30, 100cqh / 22);
    line-height: 1.2;
  }
  .drawn > :global(svg) {
    overflow: visible;
    width: 100%;
    height: 100%;
  }
</style>
