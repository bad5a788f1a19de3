<!-- Asks for a student's name and optional student number. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { NAME_LENGTH_MAX, type Pupil, nameIn, visibleText } from "./pupil.ts";

  interface Props {
    label: string;
    action: string;
    primary: boolean;
    /** The student whose name and number are edited. */
    known?: Pupil;
    named: (name: string, number: string) => void;
  }
  let { label, action, primary, known, named }: Props = $props();

  let typed = $state(untrack(() => known?.name ?? ""));
  let number = $state(untrack(() => known?.number ?? ""));
  let refused = $state(false);

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault();
    const name = nameIn(typed);
    refused = name === undefined;
    if (name !== undefined) named(name, visibleText(number).slice(0, NAME_LENGTH_MAX));
  }
</script>

<form class="snug" {onsubmit}>
  <label for="pupil-name">{label}</label>
  <input
    id="pupil-name"
    type="text"
    data-testid="pupil-name"
    autocomplete="off"
    autocapitalize="words"
    spellcheck="false"
    enterkeyhint="go"
    dir="auto"
    aria-invalid={refused}
    bind:value={typed}
  />
  {#if refused}<p class="bad" role="alert">Please type a name of 1 to {NAME_LENGTH_MAX} letters.</p>{/if}
  <label for="pupil-number">Student number <span class="soft">(optional, only for your teacher)</span></label>
  <input
    id="pupil-number"
    type="text"
    data-testid="pupil-number"
    autocomplete="off"
    spellcheck="false"
    maxlength={NAME_LENGTH_MAX}
    bind:value={number}
  />
  <button class={{ primary }}>{action}</button>
</form>
