<!-- The bench with the run of a link. It is loaded on demand, because only links need the codec. -->
<script lang="ts">
  import { decodeRun } from "../model/time/run-link.ts";
  import Bench from "./Bench.svelte";

  let { text, key }: { text: string; key: string | undefined } = $props();
</script>

<Bench readRun={() => decodeRun(text)} firstKey={key} keepsRun />
