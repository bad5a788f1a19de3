<!-- Decoration for the start page: three browser tabs, one of which is cut off and has lost a book. -->
<script lang="ts">
  import { NODE_COLOURS } from "../components/node-marks.ts";

  const TABS = [
    { x: 62, y: 212, books: 2 },
    { x: 170, y: 44, books: 2 },
    { x: 278, y: 212, books: 1 },
  ];
</script>

<svg viewBox="0 0 340 290" aria-hidden="true">
  <path class="link" d="M62 212L170 44" />
  <path class="link cut" d="M170 44L278 212H62" />
  <circle cx="116" cy="128" r="8" fill={NODE_COLOURS[0]} />
  {#each ["224 128", "170 212"] as place (place)}
    <g transform="translate({place})">
      <circle class="gap" r="15" />
      <path class="cross" d="M-7 -7L7 7M-7 7L7 -7" />
    </g>
  {/each}
  {#each TABS as { x, y, books }, i (i)}
    <g transform="translate({x - 48} {y - 34})">
      <rect class="window" width="96" height="70" rx="8" stroke={NODE_COLOURS[i]} />
      <path d="M0 18V8a8 8 0 0 1 8 -8H88a8 8 0 0 1 8 8V18Z" fill={NODE_COLOURS[i]} />
      <path class="window" d="M10 19V10a4 4 0 0 1 4 -4H42a4 4 0 0 1 4 4V19Z" />
      <rect x="22" y="28" width="22" height="32" rx="2" fill="#5673a6" />
      <rect class={{ missing: books === 1 }} x="52" y="28" width="22" height="32" rx="2" fill="#a8503c" />
    </g>
  {/each}
</svg>

<style>
  svg {
    width: min(100%, 22rem);
  }
  .link,
  .cross {
    fill: none;
    stroke: var(--soft);
    stroke-width: 3;
    stroke-linecap: round;
  }
  .cut,
  .cross {
    stroke: var(--fault);
  }
  .cut {
    stroke-dasharray: 3 8;
  }
  .gap {
    fill: var(--paper);
  }
  .window {
    fill: var(--card);
    stroke-width: 2;
  }
  .missing {
    fill: none;
    stroke: var(--soft);
    stroke-dasharray: 3 3;
  }
</style>
