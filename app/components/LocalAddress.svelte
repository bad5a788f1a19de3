<!--
  Shown next to a link for phones. Warns if phones cannot reach this computer, and offers a choice if the computer has
  several addresses.
-->
<script lang="ts">
  import type { PhoneAddress } from "../state/phone-address.svelte.ts";

  let { address }: { address: PhoneAddress } = $props();
</script>

{#if address.all?.length === 0}
  <p class="card heed small" data-testid="local-address">
    Phones cannot reach this computer, so the link works only here. Connect it to their wifi, and start the server with
    <code>npm start</code> or with <code>--host 0.0.0.0</code>.
  </p>
{:else if address.all !== undefined && address.all.length > 1}
  <label class="small">
    If phones find nothing, try another address
    <select bind:value={address.chosen}>
      {#each address.all as each (each)}<option>{each}</option>{/each}
    </select>
  </label>
{/if}
