<!-- Copies a text. If the browser refuses, as on plain HTTP, the text appears selected for copying by hand. -->
<script lang="ts">
  let { text, words, primary = false }: { text: () => string; words: string; primary?: boolean } = $props();

  let outcome = $state.raw<"copied" | { readonly refused: string }>();

  async function copy(): Promise<void> {
    const copied = text();
    try {
      await navigator.clipboard.writeText(copied);
      outcome = "copied";
    } catch {
      outcome = { refused: copied };
    }
  }
  function select(field: HTMLTextAreaElement): void {
    field.focus();
    field.select();
  }
</script>

<button class={{ primary }} onclick={copy}>{words}</button>
<span class="small" role="status">{outcome === "copied" ? "✓ Copied" : ""}</span>
{#if typeof outcome === "object"}
  {#key outcome}
    <label class="small">
      This browser does not let the page copy. Copy the selected text yourself.
      <textarea readonly rows="4" value={outcome.refused} {@attach select}></textarea>
    </label>
  {/key}
{/if}

<style>
  label {
    flex-basis: 100%;
  }
</style>
