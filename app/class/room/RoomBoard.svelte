<!-- The teacher's side of the shared ring, made for the projector. -->
<script lang="ts">
  import type { Store } from "../../../src/api.ts";

  interface Props {
    store: Store;
    group: string;
    students: readonly { id: string; person: string | undefined; name: string; here: boolean }[];
  }
  const { students }: Props = $props();
</script>

<section aria-label="The room is the ring">{students.length} students</section>
