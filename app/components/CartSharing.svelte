<!-- Creates, shows and revokes the read-only link of one cart. -->
<script lang="ts">
  import { onDestroy, untrack } from "svelte";
  import type { Store } from "../../src/client/api.ts";
  import { accessCallsOf } from "../../src/client/bindings/access-relay.ts";
  import { unconfirmedWords } from "../shared/access-words.ts";
  import { type Invite, guestInvite } from "../shared/invite.ts";
  import { CART_VIEWER, CART_VIEWER_ROLE } from "../shared/roles.ts";
  import { dateOf, errorWords } from "../shared/words.ts";
  import { DAY_MS, GuestLink } from "../state/guest-link.svelte.ts";
  import { PhoneAddress } from "../state/phone-address.svelte.ts";
  import LocalAddress from "./LocalAddress.svelte";
  import QrCode from "./QrCode.svelte";

  let given: { store: Store; invite: Invite; cartId: string } = $props();

  const { store, invite, cartId } = untrack(() => ({ ...given }));
  const closed = new AbortController();
  const link = new GuestLink(store, `carts/${cartId}`, closed.signal);
  const address = new PhoneAddress();

  let isBusy = $state(false);
  let told = $state("");
  let error = $state.raw<unknown>();

  if (invite.sameBrowser !== true) void address.ask();
  onDestroy(() => closed.abort());

  async function share(): Promise<void> {
    await accessCallsOf(store).setRole(CART_VIEWER, CART_VIEWER_ROLE);
    await link.ensure({ role: CART_VIEWER, scope: [cartId], expiresMs: 30 * DAY_MS });
  }

  async function stop(): Promise<void> {
    told = `Sharing has stopped. ${unconfirmedWords(await link.end({ keepGuests: false }))}`;
  }

  /** Ignores the second click of a double click, which would undo the first. */
  async function toggle({ detail: clicks }: MouseEvent): Promise<void> {
    if (isBusy || clicks > 1) return;
    [isBusy, told, error] = [true, "", undefined];
    await (link.current === undefined ? share() : stop()).catch((failure: unknown) => (error = failure));
    isBusy = false;
  }

  async function copy(text: string): Promise<void> {
    try {
      await navigator.clipboard.writeText(text);
      told = "Copied.";
    } catch {
      told = "The browser does not let this page copy. Copy the link below the code by hand.";
    }
  }
</script>

<div class="snug" data-testid="cart-sharing">
  <p class="small soft">Whoever has the link sees this cart live. They cannot change it, or see anything else.</p>
  <button class={{ danger: link.current !== undefined }} aria-disabled={isBusy} onclick={toggle}>
    {isBusy ? "One moment…" : link.current === undefined ? "Create a read-only link" : "Stop sharing"}
  </button>
  {#if link.current !== undefined}
    {const text = $derived(address.linkOf({ ...guestInvite(invite, link.current.grant), view: true }))}
    <QrCode {text} label="The read-only link to this cart" />
    <LocalAddress {address} />
    <p class="small soft">
      It works until {dateOf(link.current.expiresAt)}{invite.sameBrowser ? ", in this browser only" : ""}.
    </p>
    <button onclick={() => copy(text)}>Copy the read-only link</button>
  {/if}
  <p class="small optional" role="status">{told}</p>
  {#if error !== undefined}<p class="small bad" role="alert">{errorWords(error)}</p>{/if}
</div>
