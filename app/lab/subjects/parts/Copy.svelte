<!-- A node's copy of the key inside an SVG drawing, or the empty place for one. -->
<script lang="ts">
  type Props = { x: number; y: number; width: number; value: string; isFaint?: boolean };
  let { x, y, width, value, isFaint = false }: Props = $props();
</script>

<g transform="translate({x} {y})" class={{ empty: value === "", isFaint }}>
  <rect x={-width / 2} y="-19" {width} height="38" rx="8" />
  <text y="7">{value}</text>
</g>

<style>
  rect {
    fill: var(--ink);
  }
  text {
    fill: var(--card);
    font-size: 21px;
    font-weight: 600;
    text-anchor: middle;
  }
  :is(.empty, .isFaint) rect {
    fill: var(--card);
    stroke: var(--soft);
    stroke-width: 1.5;
  }
  .empty rect {
    fill: none;
    stroke-dasharray: 4 5;
    opacity: 0.6;
  }
  .isFaint text {
    fill: var(--ink);
    font-weight: 400;
  }
</style>
