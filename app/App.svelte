<!-- Shows the page that the address names: the start page, the lab, or the shop of one cluster. -->
<script lang="ts">
  import { fragmentOf, parseInvite, type Invite } from "./invite.ts";
  import { fragmentOfPlace, labPlaceIn } from "./lab/place.ts";
  import type { OpenStore } from "./state/cluster.svelte.ts";
  import Loaded from "./components/Loaded.svelte";

  let { openStore }: { openStore: OpenStore } = $props();

  const lab = () => import("./lab/Lab.svelte");
  const start = () => import("./Start.svelte");
  const shop = () => import("./Shop.svelte");
  const failed = "A part of this page could not be loaded. Your data is safe in this browser.";

  let invite = $state.raw(parseInvite(location.hash));
  let labPlace = $state.raw(labPlaceIn(location.hash));
  let broken = $state(brokenLink());

  function brokenLink(): boolean {
    return location.hash.startsWith("#/shop") && parseInvite(location.hash) === undefined;
  }

  function follow(): void {
    const next = parseInvite(location.hash);
    labPlace = labPlaceIn(location.hash);
    broken = brokenLink();
    // The cart in the link only decides how a visit starts. It does not reopen a shop that is open.
    const isOther = next?.cluster !== invite?.cluster || next?.secret !== invite?.secret;
    if (isOther || next?.class !== invite?.class) invite = next;
  }

  function open(next: Invite): void {
    location.hash = fragmentOf(next);
  }
</script>

<svelte:window onhashchange={follow} />

{#if labPlace !== undefined}
  {#key fragmentOfPlace(labPlace)}
    <Loaded code={lab()} props={{ place: labPlace }} waiting="Opening the lab…" {failed} />
  {/key}
{:else if invite === undefined}
  <Loaded code={start()} props={{ open, broken }} {failed} />
{:else}
  {#key `${invite.cluster} ${invite.secret}`}
    <Loaded code={shop()} props={{ openStore, invite }} waiting="Opening the shop…" {failed} />
  {/key}
{/if}
