<!-- A node inside an SVG drawing, with the look that it has in the drawing of a cluster. -->
<script lang="ts">
  type Props = { x: number; y: number; r?: number; letter: string; colour: string; isDown?: boolean };
  let { x, y, r = 30, letter, colour, isDown = false }: Props = $props();
</script>

<g class={{ isDown }} transform="translate({x} {y}) scale({r / 30})" style:--colour={colour}>
  <circle class="body" r="28" />
  <text y="10">{letter}</text>
  {#if isDown}
    <circle class="cross" cx="-24" cy="-22" r="13" />
    <path d="M-29 -27l10 10m0 -10l-10 10" />
  {/if}
</g>

<style>
  .body {
    fill: color-mix(in srgb, var(--colour) 22%, var(--card));
    stroke: var(--colour);
    stroke-width: 5;
  }
  text {
    fill: var(--ink);
    font-size: 29px;
    font-weight: 700;
    text-anchor: middle;
  }
  .isDown .body {
    fill: var(--card);
    stroke-opacity: 0.35;
  }
  .isDown text {
    fill: var(--soft);
  }
  .cross {
    fill: var(--fault);
  }
  path {
    stroke: var(--card);
    stroke-width: 3.5;
    stroke-linecap: round;
  }
</style>
