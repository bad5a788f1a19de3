<script lang="ts">
  import { type Store, exportJson, importJson } from "tabring";
  import { CARD_OPTIONS } from "./cards.ts";
  import { tell } from "./notice.svelte.ts";

  const { store, name }: { store: Store; name: string } = $props();
  let picker: HTMLInputElement;

  async function download() {
    const text = await exportJson(store, { only: ["cards"], incomplete: "accept" });
    const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
    Object.assign(document.createElement("a"), { href, download: `${name}.json` }).click();
    // Safari reads the file only after the click has returned.
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
    if ("missing" in JSON.parse(text)) tell("The file may lack some changes. It lists the reasons under “missing”.");
  }

  /** An import only adds cards, so it cannot destroy any work. */
  async function upload() {
    const file = picker.files![0]!;
    picker.value = "";
    const { written, kept } = await importJson(store, file, { buckets: { cards: CARD_OPTIONS } });
    tell(`Cards added: ${written}.${kept.length > 0 ? ` Skipped, as changed or deleted here: ${kept.length}.` : ""}`);
  }
</script>

<button onclick={download}>Export</button>
<button onclick={() => picker.click()}>Import</button>
<input bind:this={picker} type="file" accept=".json" hidden onchange={() => upload().catch(tell)} />
