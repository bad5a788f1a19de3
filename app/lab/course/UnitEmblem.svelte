<!-- A small picture of a unit's subject. -->
<script lang="ts">
  let { unit }: { unit: string } = $props();

  const onRing = (turn: number) => ({
    cx: 60 + 30 * Math.sin(2 * Math.PI * turn),
    cy: 40 - 30 * Math.cos(2 * Math.PI * turn),
  });
  const LOGS = [5, 5, 3];
</script>

<svg viewBox="0 0 120 80" aria-hidden="true">
  {#if unit === "hashing"}
    <circle cx="60" cy="40" r="30" />
    <path class="strong" d="M60 10A30 30 0 0 1 88.5 49.3" />
    {#each [0.3, 0.52, 0.7, 0.88] as turn (turn)}
      <circle class={turn === 0.3 ? "on" : "off"} r="6" {...onRing(turn)} />
    {/each}
    <circle class="key" r="4" {...onRing(0)} />
  {:else if unit === "quorums"}
    <rect class="strong" x="8" y="16" width="68" height="42" rx="21" />
    <rect class="second" x="44" y="22" width="68" height="42" rx="21" />
    {#each [27, 60, 93] as cx (cx)}<circle class={cx === 60 ? "on" : "off"} {cx} cy="40" r="7" />{/each}
  {:else if unit === "causality"}
    <path d="M8 16H112M8 40H112M8 64H112" />
    <path class="strong" d="M24 16L52 40H68L96 64" />
    {#each
      [
        [24, 16],
        [52, 40],
        [96, 64],
      ] as [cx, cy] (cx)
    }
      <circle class="on" {cx} {cy} r="6" />
    {/each}
    <circle class="key" cx="88" cy="16" r="6" />
  {:else if unit === "crdts"}
    <path d="M16 40L60 14M16 40L60 66" />
    <path class="strong" d="M60 14L104 40L60 66" />
    <circle class="off" cx="16" cy="40" r="7" />
    {#each [14, 66] as cy (cy)}<circle class="key" cx="60" {cy} r="7" />{/each}
    <circle class="on" cx="104" cy="40" r="8" />
  {:else if unit === "repair"}
    <path d="M60 12L34 40L20 68M34 40L48 68M86 40L100 68" />
    <path class="strong" d="M60 12L86 40L72 68" />
    {#each
      [
        [34, 40],
        [20, 68],
        [48, 68],
        [100, 68],
      ] as [cx, cy] (cx)
    }
      <circle class="off" {cx} {cy} r="6" />
    {/each}
    {#each
      [
        [60, 12],
        [86, 40],
      ] as [cx, cy] (cx)
    }
      <circle class="on" {cx} {cy} r="6" />
    {/each}
    <circle class="key" cx="72" cy="68" r="6" />
  {:else if unit === "consensus"}
    <path class="strong" d="M20 58L42 22" />
    <path class="second" d="M72 8L64 21L72 34L64 47L72 60L64 73" />
    {#each
      [
        [20, 58],
        [42, 22],
      ] as [cx, cy] (cx)
    }
      <circle class="on" {cx} {cy} r="7" />
    {/each}
    <circle class="off" cx="98" cy="40" r="7" />
  {:else}
    {#each LOGS as length, row (row)}
      {#each { length }, i (i)}
        <rect class={i < 4 ? "on" : "off"} x={11 + 20 * i} y={9 + 23 * row} width="16" height="16" rx="3" />
      {/each}
    {/each}
  {/if}
</svg>

<style>
  svg {
    display: block;
    width: 100%;
    fill: none;
    stroke: var(--soft);
    stroke-width: 1.5;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .strong,
  .second {
    stroke: var(--act);
    stroke-width: 3;
  }
  .second {
    stroke: var(--heed);
  }
  .off {
    fill: var(--card);
  }
  .on {
    fill: var(--act);
    stroke: var(--act);
  }
  .key {
    fill: var(--heed);
    stroke: var(--heed);
  }
</style>
