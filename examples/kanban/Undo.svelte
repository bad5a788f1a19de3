<script lang="ts">
  import type { UndoHistory } from "tabring/crdt";
  import { reactive } from "tabring/svelte";
  import { tell } from "./notice.svelte.ts";

  const OUTCOMES = {
    reverted: "",
    empty: "",
    partly: "Somebody else has changed this card since, so only the rest was reverted.",
    superseded: "Somebody else has changed this card since, so it stays as it is.",
  };
  const { history }: { history: UndoHistory } = $props();
  const steps = $derived(reactive(history.steps));
  const run = async (direction: "undo" | "redo") => tell(OUTCOMES[await history[direction]()]);

  function onkeydown(event: KeyboardEvent) {
    // A text field has its own undo.
    const isTyping = (event.target as Element).closest("input, dialog") !== null;
    if (isTyping || !(event.ctrlKey || event.metaKey) || event.key.toLowerCase() !== "z") return;
    event.preventDefault();
    void run(event.shiftKey ? "redo" : "undo");
  }
</script>

<svelte:window {onkeydown} />

<button disabled={steps.current.undo === 0} onclick={() => run("undo")}>Undo</button>
<button disabled={steps.current.redo === 0} onclick={() => run("redo")}>Redo</button>
