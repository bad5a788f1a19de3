<!--
  Controls the lab's time: play, pause, step, speed, and a slider back into the past. For real tabs it controls their
  recording; the tabs themselves cannot be stopped.
-->
<script lang="ts">
  import { momentWords, spanWords } from "../lab-words.ts";
  import { SPEEDS, type LabSession } from "../session.svelte.ts";

  let { session }: { session: LabSession } = $props();

  const scene = $derived(session.scene);
  const isLive = $derived(session.live !== undefined);
  const isPresent = $derived(isLive && session.playing && session.speed >= 1);

  const SPEED_WORDS: Readonly<Record<(typeof SPEEDS)[number], string>> = {
    0: "automatic speed",
    0.005: "200 times slower",
    0.02: "50 times slower",
    0.05: "20 times slower",
    0.2: "5 times slower",
    1: "real time",
    5: "5 times faster",
  };

  function toPresent(): void {
    session.speed = 1;
    session.pause();
    session.start();
  }
</script>

<div class="bar snug" data-testid="lab-time">
  <div class="row">
    <button
      class={{ primary: !session.playing }}
      data-testid="lab-play"
      aria-keyshortcuts="p"
      onclick={() => session.toggle()}
    >
      {session.playing ? "Pause" : "Play"}
    </button>
    <button
      aria-label="Step back"
      aria-keyshortcuts="r"
      data-testid="lab-step-back"
      disabled={scene.now <= scene.beginsAt}
      onclick={() => session.stepBack()}
    >
      ‹
    </button>
    <button data-testid="lab-step" aria-keyshortcuts="s" disabled={isPresent} onclick={() => session.step()}>
      Step
    </button>
    {#if !isLive}
      <button aria-keyshortcuts="f" data-testid="lab-skip" onclick={() => session.skip(1_000)}>+ 1 s</button>
    {/if}
    <label class="speed">
      <span class="unseen">{isLive ? "Pace" : "Speed"}</span>
      <select bind:value={session.speed} data-testid="lab-speed">
        {#each SPEEDS.filter((speed) => !isLive || (speed > 0 && speed <= 1)) as speed (speed)}
          <option value={speed}>{isLive && speed === 1 ? "the present" : SPEED_WORDS[speed]}</option>
        {/each}
      </select>
    </label>
    {#if isLive}<button data-testid="lab-present" disabled={isPresent} onclick={toPresent}>To the present</button>{/if}
    <output class="clock numbers" data-testid="lab-clock">{momentWords(session.frame.now)}</output>
  </div>
  <label class="scrub">
    <span class="unseen">Moment of {isLive ? "the recording" : "this run"}, in milliseconds</span>
    <input
      type="range"
      min={Math.floor(scene.beginsAt)}
      max={Math.max(Math.floor(scene.beginsAt) + 1, Math.ceil(scene.endsAt))}
      step="1"
      value={Math.round(scene.now)}
      data-testid="lab-scrub"
      aria-valuetext={momentWords(scene.now)}
      onpointerdown={() => session.pause()}
      onchange={(event) => session.seek(Number(event.currentTarget.value))}
    />
  </label>
  {#if isLive}
    <p class="small soft" data-testid="lab-behind" data-present={isPresent}>
      {#if isPresent}
        This is the present. Real tabs cannot be stopped or taken back in time, but you can pause and replay this
        recording of them.
      {:else}
        {spanWords(Math.max(0, scene.endsAt - scene.now))} behind the present. The tabs continue, and what you do
        happens now.
      {/if}
    </p>
  {:else if scene.upcoming > 0}
    <p class="small" role="status">
      This is the past: {scene.upcoming} {scene.upcoming === 1 ? "action follows" : "actions follow"}. If you do
      something here, a new history starts and they are discarded.
    </p>
  {/if}
</div>

<style>
  .clock {
    margin-left: auto;
    font-weight: 700;
  }
  select {
    padding: 0 var(--gap-s);
  }
  /* The buttons and the clock must fit on one line of a phone. */
  @media (max-width: 40rem) {
    button {
      min-width: var(--touch);
      padding-inline: var(--gap-s);
    }
  }
</style>
