<!-- A student's run in the lab, with the task's key selected. -->
<script lang="ts">
  import { decodeRun } from "../model/time/run-link.ts";
  import Bench from "../bench/Bench.svelte";

  let { fields }: { fields: URLSearchParams } = $props();
</script>

<Bench
  readRun={() => decodeRun(fields.get("of") ?? "")}
  firstKey={fields.get("key") ?? undefined}
  firstPanel="space-time"
  heading="A handed-in run"
/>
