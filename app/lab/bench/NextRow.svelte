<!--
  The Back and Next buttons of the tour or a lesson. Next stays in place while moves play, so that it keeps the focus.
  In presentation mode, Page Up and Page Down trigger the two buttons, which supports presenter remotes.
-->
<script lang="ts">
  import type { LabSession } from "../session.svelte.ts";

  interface Props {
    session: LabSession;
    big: boolean;
    words: string;
    /** True if other buttons are the primary way to continue. */
    quiet?: boolean;
    back: () => void;
    next: () => void;
  }
  let { session, big, words, quiet = false, back, next }: Props = $props();

  const plays = $derived(session.performing && session.playing);
  let button: HTMLElement;

  function press(): void {
    if (session.performing) session.start();
    else next();
  }
  function skip(): void {
    session.finish();
    button.focus();
  }
  function onkeydown(event: KeyboardEvent): void {
    const action = { PageUp: back, PageDown: plays ? skip : press }[event.key];
    if (!big || action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    action();
  }
</script>

<svelte:window {onkeydown} />
<div>
  <button data-testid="lab-back" onclick={back}>Back</button>
  <button
    id="lab-next"
    class={quiet ? "plain" : "primary"}
    aria-disabled={plays}
    data-testid="lab-next"
    bind:this={button}
    onclick={press}
  >
    {plays ? "Watch…" : session.performing ? "Continue" : words}
  </button>
  {#if session.performing}<button class="plain" data-testid="lab-finish" onclick={skip}>Skip</button>{/if}
</div>

<style>
  div {
    display: flex;
    gap: var(--gap-s);
  }
  #lab-next {
    flex: 1;
  }
  [aria-disabled="true"] {
    opacity: 0.55;
    cursor: default;
  }
</style>
