<!-- How students join, with the teacher's controls for closing the class to newcomers and opening it again. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import LocalAddress from "../components/LocalAddress.svelte";
  import QrCode from "../components/QrCode.svelte";
  import { type Invite, fragmentOf } from "../shared/invite.ts";
  import type { PhoneAddress } from "../state/phone-address.svelte.ts";
  import type { ClassAccess } from "./class-access.svelte.ts";

  interface Props {
    access: ClassAccess;
    address: PhoneAddress;
    /** The students' invite, while the class is open. */
    invite: Invite | undefined;
    codes: Snippet;
  }
  let { access, address, invite, codes }: Props = $props();

  let showsWayBack = $state(false);
</script>

<section class="card stack" aria-labelledby="join-title">
  <h2 id="join-title" class={{ unseen: invite !== undefined }}>
    {access.link.isEnded ? "Closed to newcomers" : "Joining"}
  </h2>
  {#if invite !== undefined}
    {@render codes()}
    {#if invite.sameBrowser}
      <p class="card heed">
        This class has no server, so only tabs of this browser can join. For phones, run <code>npm start</code>.
      </p>
    {/if}
    <LocalAddress {address} />
    <div class="row controls">
      <a class="button plain" href={fragmentOf(invite)} target="_blank" rel="noopener">Try it as a student</a>
      <button data-testid="teach-close-link" disabled={access.isBusy} onclick={() => access.closeLink()}>
        Close to newcomers
      </button>
    </div>
  {:else if access.link.isEnded}
    <p role="status" data-testid="teach-closed">
      Students who have joined stay in the class, and can come back in the same browser.
    </p>
    <div>
      <button data-testid="teach-open-link" disabled={access.isBusy} onclick={() => access.openLink()}>
        Open with a new code
      </button>
    </div>
    {#if address.chosen !== undefined}
      <!-- Students may have joined by different links. The start page knows which one each browser has. -->
      <details bind:open={showsWayBack}>
        <summary data-testid="teach-way-back">A code for coming back</summary>
        {#if showsWayBack}<QrCode text={address.chosen} label="The start page" />{/if}
        <p>Scan it, and press “Back to your class”.</p>
      </details>
    {/if}
  {:else}
    <p role="status">Preparing the code…</p>
  {/if}
</section>

<style>
  section {
    grid-template-columns: minmax(0, 1fr);
  }
  .controls {
    font-size: max(0.75em, var(--small));
  }
</style>
