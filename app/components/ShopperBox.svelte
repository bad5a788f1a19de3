<!-- The current shopper and the book they last viewed. -->
<script lang="ts">
  import { desk } from "../class/desk.svelte.ts";
  import type { SessionState } from "../state/session.svelte.ts";

  type Props = { session: SessionState; titleOf: (id: string) => string; look: (id: string) => void };
  let { session, titleOf, look }: Props = $props();

  let editing = $state(false);
  let wanted = $state("");
  let refused = $state(false);

  function edit(): void {
    wanted = "";
    refused = false;
    editing = true;
  }

  function rename(event: SubmitEvent): void {
    event.preventDefault();
    const name = wanted.trim().normalize();
    refused = !session.rename(name);
    if (!refused) editing = false;
  }
</script>

<div class="shopper row" data-testid="shopper" data-shopper={session.name}>
  {#if editing}
    <form onsubmit={rename} class="row">
      <label for="shopper-name" class="unseen">Your name</label>
      <input
        id="shopper-name"
        type="text"
        data-testid="shopper-input"
        autocomplete="off"
        placeholder={session.name}
        aria-invalid={refused}
        {@attach (input: HTMLInputElement) => input.focus()}
        bind:value={wanted}
      />
      <button class="primary" data-testid="shopper-save">That’s me</button>
      <button type="button" onclick={() => (editing = false)}>Cancel</button>
    </form>
    {#if refused}<p class="small" role="alert">A name has 1 to 24 characters.</p>{/if}
  {:else}
    <p>
      Hello, <strong data-testid="shopper-name">{desk.pupil?.name ?? session.name}</strong>.
      {#if session.greeting?.lastBook !== undefined && session.lastBook !== undefined}
        {const last = $derived(session.lastBook)}
        <span class="soft">Last time you looked at</span>
        <button class="plain" data-testid="last-book" data-book={last} onclick={() => look(last)}>
          {titleOf(last)}
        </button>
      {/if}
    </p>
    {#if desk.pupil === undefined}
      <button class="plain" data-testid="shopper-change" onclick={edit}>Not you?</button>
    {/if}
  {/if}
</div>

<style>
  .shopper {
    min-height: var(--touch);
    gap: 0 var(--gap-s);
  }
  form {
    flex-wrap: nowrap;
  }
  input {
    max-width: 10rem;
  }
  p .plain {
    padding: 0;
    min-height: 0;
    text-decoration: underline;
    font-family: var(--serif);
  }
</style>
