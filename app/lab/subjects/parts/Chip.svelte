<!-- A label on a `Board`, centred on a point. It is HTML, so that the browser fits the frame to the words. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  interface Props {
    x: number;
    y: number;
    tone?: "plain" | "ink" | "act" | "heed" | "fault";
    /** Shifts the label so that it still covers its point, but never leaves the board. */
    staysInside?: boolean;
    children: Snippet;
  }
  let { x, y, tone = "plain", staysInside = false, children }: Props = $props();
</script>

<p
  class="chip {tone}"
  style:left="{x / 20}em"
  style:top="{y / 20}em"
  style:translate="{staysInside ? -x / 6 : -50}% -50%"
>
  {@render children()}
</p>

<style>
  .chip {
    position: absolute;
    padding: 0.15em 0.5em;
    border: 0.1em solid;
    border-radius: 0.5em;
    background: var(--card);
    text-align: center;
    white-space: nowrap;
  }
  .ink {
    border-color: var(--ink);
    background: var(--ink);
    color: var(--card);
  }
  .act {
    border-color: var(--act);
    background: var(--act);
    color: var(--on-act);
  }
  .heed {
    background: var(--heed-paper);
    color: var(--heed);
  }
  .fault {
    background: var(--fault-paper);
    color: var(--fault);
  }
</style>
