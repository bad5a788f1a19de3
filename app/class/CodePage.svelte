<!-- The page `#/join`, where a student without a camera types the short code of a class. -->
<script lang="ts">
  import Bookshelf from "../components/Bookshelf.svelte";
  import type { Invite } from "../shared/invite.ts";
  import { findClass } from "./join-code.ts";

  let { open }: { open: (invite: Invite) => void } = $props();

  let typed = $state("");
  let refusal = $state("");
  let isBusy = $state(false);

  async function onsubmit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (isBusy) return;
    isBusy = true;
    refusal = "";
    const found = await findClass(typed);
    isBusy = false;
    if (typeof found === "string") refusal = found;
    else open(found);
  }
</script>

<svelte:head>
  <title>Join a class · Tabring</title>
</svelte:head>

<main class="stack article">
  <header class="stack">
    <Bookshelf />
    <h1>Join a class</h1>
  </header>
  <form class="snug" {onsubmit}>
    <label for="class-code">The code on your teacher’s screen</label>
    <!-- svelte-ignore a11y_autofocus -->
    <input
      id="class-code"
      type="text"
      data-testid="join-code"
      autofocus
      autocomplete="off"
      autocapitalize="characters"
      spellcheck="false"
      enterkeyhint="go"
      aria-invalid={refusal !== ""}
      aria-describedby="code-refusal"
      bind:value={typed}
    />
    <p id="code-refusal" class="bad optional" role="alert">{refusal}</p>
    <button class="primary">{isBusy ? "Looking for the class…" : "Continue"}</button>
  </form>
  <p class="soft">Case and spaces do not matter. If you were sent a link, open that instead.</p>
  <a class="alone" href="#/">To the start page</a>
</main>

<style>
  main {
    max-width: 28rem;
  }
  input {
    min-height: 3.5rem;
    font:
      600 var(--title) ui-monospace,
      "DejaVu Sans Mono",
      monospace;
    letter-spacing: 0.12em;
    text-align: center;
    text-transform: uppercase;
  }
</style>
