<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import { type Files, MissingChunkError } from "tabring/files";

  const { photos, name, online, readonly }: { photos: Files; name: string; online: boolean; readonly: boolean } =
    $props();
  const caption = $derived(name.slice(name.indexOf("/") + 1));
  const removed = new AbortController();
  let progress = $state(0);
  let src = $state("");
  let failure = $state("");

  async function load() {
    failure = "";
    try {
      const file = await photos.get(name, {
        signal: removed.signal,
        onProgress: ({ loaded, total }) => (progress = loaded / (total || 1)),
      });
      if (file) src = URL.createObjectURL(file);
      else failure = "This photo was not found.";
    } catch (error) {
      failure = error instanceof MissingChunkError ? "No connected device has this photo." : (error as Error).message;
    }
  }

  void load();
  $effect(() => {
    if (online) untrack(() => failure && !src && void load()); // Tries again when the connection is back.
  });
  onDestroy(() => {
    removed.abort();
    URL.revokeObjectURL(src);
  });
</script>

<figure>
  {#if failure}
    <p class="warning">
      {failure}
      {#if !src}<button onclick={load}>Try again</button>{/if}
    </p>
  {:else if src}
    <img {src} alt={caption} onerror={() => (failure = "This browser cannot show this file.")} />
  {:else}
    <p><progress aria-label="Loading {caption}" value={progress}></progress></p>
  {/if}
  <figcaption class="row">
    <small>{caption}</small>
    {#if !readonly}<button aria-label="Remove {caption}" onclick={() => photos.delete(name)}>×</button>{/if}
  </figcaption>
</figure>
