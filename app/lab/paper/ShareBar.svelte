<!-- A share from 0 to 1 as a bar in a table cell. -->
<script lang="ts">
  let { share, minWidth }: { share: number; minWidth: string } = $props();
</script>

<svg
  class="drawing"
  style:min-width={minWidth}
  style:height="0.6rem"
  viewBox="0 0 100 10"
  preserveAspectRatio="none"
  aria-hidden="true"
>
  <rect width={100 * share} height="10" style:fill="var(--act)" />
</svg>
