<!-- The bench with a seed of the simulator. -->
<script lang="ts">
  import { untrack } from "svelte";
  import type { SeedPlace } from "../../../src/sim/seed-link.ts";
  import Bench from "../bench/Bench.svelte";
  import SeedStatus from "./SeedStatus.svelte";
  import { SeedVisit } from "./seed-visit.ts";

  let { place }: { place: SeedPlace } = $props();

  // Another seed gets a new bench.
  const seeded = untrack(() => new SeedVisit(place));
</script>

<Bench {seeded}>
  {#snippet status(session)}<SeedStatus {session} {seeded} />{/snippet}
</Bench>
