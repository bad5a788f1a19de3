<!--
  Covers a student's page while the teacher has paused the class. It closes nothing, preserves typed text, and restores
  the keyboard focus afterwards. The lock itself is in the students' role (`shared/roles.ts`).
-->
<script lang="ts">
  let { stopped, isTeacherAway }: { stopped: boolean; isTeacherAway: boolean } = $props();

  let notice: HTMLDialogElement | undefined = $state();
  let dismissed = $state(false);

  /** Also runs when the dialog closes, because some browsers force it closed on a second Escape. */
  function show(): void {
    if (!isTeacherAway) dismissed = false;
    if (!stopped || dismissed) notice?.close();
    else if (notice?.open === false) notice.showModal();
  }
  $effect(show);
</script>

<dialog
  bind:this={notice}
  aria-labelledby="stopped-title"
  data-testid="pupil-stopped"
  oncancel={(event) => event.preventDefault()}
  onclose={show}
  onkeydown={(event) => notice?.open && event.stopPropagation()}
>
  <div class="stack">
    <!-- svelte-ignore a11y_autofocus -->
    <h2 id="stopped-title" tabindex="-1" autofocus>Please look up</h2>
    <p>Your teacher has stopped the class. Nothing on this page is lost.</p>
    {#if isTeacherAway}
      <p class="soft">Your teacher’s page does not answer. The lesson may be over.</p>
      <button onclick={() => (dismissed = true)}>Continue on my own</button>
    {/if}
  </div>
</dialog>

<style>
  dialog {
    width: 100vw;
    height: 100vh;
    height: 100dvh;
    max-width: none;
    max-height: none;
    margin: 0;
    border: 0;
    background: var(--paper);
    color: var(--ink);
    text-align: center;
  }
  dialog[open] {
    display: grid;
    place-content: center;
  }
  h2:focus {
    outline: none;
  }
</style>
