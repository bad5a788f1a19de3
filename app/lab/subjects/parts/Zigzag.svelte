<!-- A network partition inside an SVG drawing. -->
<script lang="ts">
  let { x, from, to }: { x: number; from: number; to: number } = $props();

  const points = $derived(
    Array.from({ length: Math.floor((to - from) / 20) + 1 }, (_, i) => `${x + 6 * (-1) ** i},${from + 20 * i}`),
  );
</script>

<polyline points={points.join(" ")} fill="none" stroke="var(--fault)" stroke-width="4.5" stroke-linejoin="round" />
