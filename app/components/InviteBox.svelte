<!-- The invite link to the cluster, optionally including this cart. -->
<script lang="ts">
  import { fragmentOf, type Invite, linkOf } from "../shared/invite.ts";
  import { isOwnAddress } from "../shared/server.ts";
  import { PhoneAddress } from "../state/phone-address.svelte.ts";
  import LocalAddress from "./LocalAddress.svelte";

  let { invite, cartId }: { invite: Invite; cartId: string | undefined } = $props();

  const code = () => import("./QrCode.svelte");

  const isNear = $derived(invite.sameBrowser === true);
  let withCart = $state(false);
  let light = $state(false);
  let showsCode = $state(false);
  let told = $state("");
  let field = $state<HTMLInputElement>();

  const { cluster, secret } = $derived(invite);
  const offered = $derived({ cluster, secret, sameBrowser: isNear, light, cart: withCart ? cartId : undefined });
  /** A link that a pupil shares also joins the class. */
  const passed = $derived(
    invite.class === undefined ? offered : { ...offered, light: light || invite.light === true, class: invite.class },
  );
  const address = new PhoneAddress();
  /** A tab on this computer must use this page's own address, because it could not store data over plain HTTP. */
  const link = $derived(light ? address.linkOf(passed) : linkOf(passed));
  const isLocal = $derived(!isNear && isOwnAddress(new URL(link).hostname));

  $effect(() => {
    if (!isNear && (showsCode || light)) void address.ask();
  });

  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(link);
      told =
        isNear || isLocal
          ? "Copied. Open it in another tab."
          : "Copied. Open it in another tab, or send it to somebody.";
    } catch {
      field?.select();
      told = "The browser does not let this page copy. The link is selected: copy it by hand.";
    }
  }
</script>

<section class="card stack" aria-labelledby="invite-title">
  <div>
    <h2 id="invite-title">Invite others</h2>
    <p class="small soft" data-testid="invite-reach">
      {const role = $derived(
        light ? "can shop, but keeps no share of the data" : "becomes a node, and keeps a share of the data",
      )}
      {#if isNear}
        Each tab of this browser that opens this link {role}. In another browser it finds nobody, because this cluster
        has no server.
      {:else}
        Whoever opens this link {role}. The link contains the cluster’s secret, so give it only to people you trust.
      {/if}
    </p>
  </div>
  <input
    type="text"
    readonly
    aria-label="Invite link"
    data-testid="invite-link"
    value={link}
    bind:this={field}
    onfocus={(event) => event.currentTarget.select()}
  />
  {#if cartId !== undefined}
    <label class="check">
      <input type="checkbox" data-testid="invite-with-cart" bind:checked={withCart} /> Also share this cart ({cartId})
    </label>
  {/if}
  <label class="check">
    <input type="checkbox" data-testid="invite-light" bind:checked={light} />
    {isNear ? "A light client" : "For a phone"}: it stores no data for others
  </label>
  <button data-testid="invite-copy" onclick={copy}>Copy the link</button>
  <p class="small optional" role="status">{told}</p>
  {#if !isNear}
    {#if light || showsCode}
      <LocalAddress {address} />
    {:else if isLocal}
      <p class="small soft">This link is for this computer. For others, tick “For a phone” or show the code.</p>
    {/if}
    <details bind:open={showsCode}>
      <summary data-testid="invite-code">Show as a QR code</summary>
      {#if showsCode && address.chosen !== undefined}
        {#await code() then { default: QrCode }}<QrCode text={address.linkOf(passed)} label="The invite link" />{/await}
      {/if}
    </details>
  {/if}
  {#if !isNear && invite.class === undefined}
    <p class="small">
      <a class="alone" href={fragmentOf({ ...invite, class: "teacher" })} data-testid="teach">
        Teach with this cluster
      </a>
    </p>
  {/if}
</section>

<style>
  a {
    padding: 0 var(--gap-s);
  }
</style>
