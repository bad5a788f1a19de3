<!-- Tells a guest why its link gives no access. -->
<script lang="ts">
  import type { AccessNotice } from "../shared/access-words.ts";

  let { notice }: { notice: AccessNotice } = $props();
</script>

<div class="card fault snug" role="alert" data-testid="no-access" data-reason={notice.reason}>
  <h2>{notice.title}</h2>
  <p>{notice.text}</p>
  <div><a class="alone" href="#/">To the start page</a></div>
</div>
