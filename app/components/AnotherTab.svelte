<!-- Replaces the invite box on a student's page, which has no secret, and on a projected page, which hides it. -->
<script lang="ts">
  import { type Invite, fragmentOf, guestInvite, linkOf } from "../shared/invite.ts";
  import Loaded from "./Loaded.svelte";

  let { invite }: { invite: Invite } = $props();

  const code = () => import("./QrCode.svelte");
  const plain = $derived(invite.grant === undefined ? invite : guestInvite(invite, invite.grant));
  let showsCode = $state(false);
</script>

<section class="card snug" aria-labelledby="another-title">
  <h2 id="another-title">Invite others</h2>
  {#if invite.grant === undefined}
    <p class="small soft">You teach with this cluster, so its invite link, which contains the secret, is hidden.</p>
    <button onclick={() => (location.hash = fragmentOf({ ...invite, projected: false }))}>
      Show the link (not for the wall)
    </button>
  {:else if invite.sameBrowser === true}
    <p class="small soft">This class has no server, so only tabs of this browser can join it.</p>
  {:else}
    <details bind:open={showsCode}>
      <summary data-testid="invite-code">Show the class’s code to a classmate</summary>
      {#if showsCode}
        <Loaded
          code={code()}
          props={{ text: linkOf({ ...plain, class: "pupil" }), label: "The link for your class" }}
          failed="The code could not be loaded."
        />
      {/if}
    </details>
  {/if}
</section>
