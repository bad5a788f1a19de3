<!-- The messages about the selected key, inside an SVG drawing. Requests arch upwards, and replies less so. -->
<script lang="ts">
  import type { Point } from "../../../cluster/cluster-layout.ts";
  import type { LabSession } from "../../session.svelte.ts";

  /** `places` has the centre of each node, by id. */
  let { session, places }: { session: LabSession; places: ReadonlyMap<string, Point> } = $props();

  const messages = $derived(
    session.frame.flights.flatMap((flight) => {
      const { id, key, fate, sentAt, arrivesAt, role } = flight;
      const [a, b] = [places.get(flight.from), places.get(flight.to)];
      if (key !== session.key || fate !== "under-way" || arrivesAt === undefined || !a || !b || a === b) return [];
      const share = Math.min(1, (session.frame.now - sentAt) / Math.max(1, arrivesAt - sentAt));
      const isReply = role === "reply";
      const rise = (isReply ? 0.6 : 1) * (70 + Math.abs(b.x - a.x) / 5);
      const path = `M${a.x} ${a.y}Q${(a.x + b.x) / 2} ${(a.y + b.y) / 2 - rise} ${b.x} ${b.y}`;
      const [x, y] = [a.x + share * (b.x - a.x), a.y + share * (b.y - a.y) - 2 * share * (1 - share) * rise];
      return [{ id, path, x, y, isReply }];
    }),
  );
</script>

{#each messages as { id, path, x, y, isReply } (id)}
  <path d={path} fill="none" stroke="var(--act)" stroke-width="4" opacity="0.25" />
  <circle cx={x} cy={y} r="8" fill="var({isReply ? '--card' : '--act'})" stroke="var(--act)" stroke-width="3" />
{/each}
