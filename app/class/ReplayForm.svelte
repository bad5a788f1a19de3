<!-- Puts a replay link on the projector, for example one from homework. -->
<script lang="ts">
  import { labPlaceIn } from "../lab/place.ts";

  let { show }: { show: (text: string) => void } = $props();

  let link = $state("");
  let isRefused = $state(false);

  async function onsubmit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const place = labPlaceIn(link.replace(/^[^#]*|[\s>]/g, ""));
    isRefused = place?.page !== "replay";
    if (place?.page !== "replay") return;
    link = "";
    show(await inCurrentFormat(place.text).catch(() => place.text));
  }

  /** A link of release 0.3.0 has to be played first. `Replay` reports any text that it cannot read. */
  async function inCurrentFormat(text: string): Promise<string> {
    if (!text.includes("~")) return text;
    const story = (await import("../lab/exercises/story/story-of-run.ts")).storyOfOldLink(text);
    return story === undefined ? text : (await import("../lab/exercises/story/replay-link.ts")).encodeReplay(story);
  }
</script>

<form class="card stack" aria-labelledby="replay-title" {onsubmit}>
  <h2 id="replay-title">A failing history</h2>
  <label>A student’s replay link <input type="text" required bind:value={link} data-testid="teach-replay" /></label>
  {#if isRefused}<p class="bad" role="alert">This is not a replay link. Those contain “#/lab/replay”.</p>{/if}
  <div><button>Put it on the projector</button></div>
  <a class="alone" href="#/lab/homework" target="_blank" rel="noopener">Set homework</a>
</form>
