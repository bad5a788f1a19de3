<script lang="ts">
  import type { Store } from "tabring";
  import { files } from "tabring/files";
  import { reactive } from "tabring/svelte";
  import { newKey } from "../page.ts";
  import Photo from "./Photo.svelte";

  const { store, readonly }: { store: Store; readonly: boolean } = $props();
  const photos = $derived(files(store, "photos"));
  const all = $derived(reactive(photos.live()));
  const online = $derived(all.state === "live");
  let upload = $state<AbortController>();
  let progress = $state(0);

  async function add(input: HTMLInputElement) {
    const file = input.files?.[0];
    if (!file) return;
    const { signal } = (upload = new AbortController());
    progress = 0;
    try {
      // Phones reuse file names, so the name alone would replace somebody else's photo.
      await photos.put(`${newKey()}/${file.name}`, file, {
        signal,
        onProgress: ({ loaded, total }) => (progress = loaded / (total || 1)),
      });
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      upload = undefined;
    }
  }
</script>

<section aria-label="Photos" class="wide">
  <h2>Photos</h2>
  {#if all.error}<p class="warning">{all.error.message}</p>{/if}
  <div class="photos">
    {#each all.current as { name, version } (version)}<Photo {photos} {name} {online} {readonly} />{/each}
  </div>
  {#if upload}
    <div class="row">
      <progress aria-label="Upload" value={progress}></progress>
      <button onclick={() => upload?.abort()}>Cancel</button>
    </div>
  {:else if !readonly}
    <label>Add a photo <input type="file" accept="image/*" onchange={(event) => add(event.currentTarget)} /></label>
  {/if}
</section>
