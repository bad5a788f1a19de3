<!--
  The pages that depend on an invite: the start page, the shop, a shared cart, joining a class, and the teacher's page.
  A student's bar stays above all of them, and above the lab.
-->
<script lang="ts">
  import { type Seat, keepTabSeat, seatOfLesson, sitDown, tabSeat } from "../class/seats.ts";
  import { TeacherSecrets } from "../class/teacher-secrets.svelte.ts";
  import TeacherOnly from "../class/TeacherOnly.svelte";
  import Loaded from "../components/Loaded.svelte";
  import { type Invite, fragmentOf, isLight, projectedPlaceIn, readInvite } from "../shared/invite.ts";
  import type { OpenStore } from "../state/cluster.svelte.ts";

  type Props = { openStore: OpenStore; hash: string; inLab: boolean; failed: string };
  let { openStore, hash, inLab, failed }: Props = $props();

  const start = () => import("./Start.svelte");
  const shop = () => import("../shop/Shop.svelte");
  const cartView = () => import("../shop/CartView.svelte");
  const joinPage = () => import("../class/JoinPage.svelte");
  const codePage = () => import("../class/CodePage.svelte");
  const pupilBar = () => import("../class/PupilBar.svelte");
  const teacherPage = () => import("../class/TeacherPage.svelte");

  const secrets = new TeacherSecrets();
  let held = $state.raw(tabSeat());
  let hasLeft = false;

  const projected = $derived(projectedPlaceIn(hash));
  const reading = $derived(inLab ? undefined : readInvite(hash));
  const invite = $derived(
    reading !== undefined && "invite" in reading ? reading.invite : projected && secrets.inviteAt(projected),
  );
  const fault = $derived(reading !== undefined && "fault" in reading ? reading.fault : undefined);
  const seat = $derived(held !== undefined && fits(held) ? held : undefined);
  const joins = $derived(invite?.class === "pupil" && seat === undefined);
  /** A student's node that stores data for others must keep running during a task, so its shop is only hidden. */
  const member = $derived(seat !== undefined && !isLight(seat.invite) ? seat.invite : undefined);
  const shopInvite = $derived(joins || invite?.view || invite?.class === "teacher" ? undefined : (invite ?? member));
  /** A link that differs only in its cart does not reopen a shop that is open. */
  const nameOf = ({ cluster, secret, grant }: Invite): string => `${cluster} ${grant ?? secret}`;
  const teaches = (one: Invite): boolean => one.class === "teacher" && one.grant === undefined;

  function fits(one: Seat): boolean {
    return invite === undefined || (invite.class !== "teacher" && nameOf(invite) === nameOf(one.invite));
  }

  /** The shop and the class use one light client. */
  const openShared: OpenStore = (options) => openStore({ ...options, shared: options.light === true });

  async function findSeat(): Promise<void> {
    const looks = (): boolean => held === undefined && !hasLeft && (inLab || (invite !== undefined && !invite.class));
    const found = looks() ? await seatOfLesson() : undefined;
    if (found !== undefined && looks() && fits(found)) held = found;
  }

  function open(next: Invite): void {
    location.hash = teaches(next) ? secrets.conceal(next) : fragmentOf(next);
  }

  function sit(next: Seat): void {
    held = sitDown(next, invite?.class === "pupil" ? invite : seat!.invite);
  }

  function left(): void {
    hasLeft = true;
    held = undefined;
  }

  $effect(() => {
    if (held === undefined) void findSeat();
    else if (seat === undefined) keepTabSeat((held = undefined));
  });

  $effect(() => {
    // The start page can forget a class, so the secret is looked up again after any page without an invite.
    if (projected === undefined && reading === undefined) secrets.forget();
    else if (projected !== undefined && invite === undefined && !secrets.hasLoaded(projected))
      void secrets.load(projected);
  });

  // Normalize the URL in the address bar, because people share it and teachers project it.
  $effect(() => {
    if (invite === undefined || invite.projected) return;
    if (teaches(invite)) location.replace(secrets.conceal(invite));
    else if (!/^#\/shop\?[\w&=-]+$/.test(hash)) history.replaceState(null, "", fragmentOf(invite));
  });

  /** An open dialog in the hidden shop would block the page. */
  function closeDialogs(part: HTMLElement): void {
    if (invite === undefined) for (const dialog of part.querySelectorAll("dialog")) dialog.close();
  }
</script>

<svelte:document onvisibilitychange={findSeat} />

{#if seat !== undefined}
  {#key seat}<Loaded code={pupilBar()} props={{ openStore, seat, hash, left, sit }} {failed} />{/key}
{/if}
{#if projected !== undefined && invite === undefined}
  {#if secrets.hasLoaded(projected)}<TeacherOnly {invite} />{/if}
{:else if invite?.class === "teacher" && !teaches(invite)}
  <TeacherOnly {invite} />
{:else if invite?.view}
  {#key nameOf(invite)}
    <Loaded code={cartView()} props={{ openStore, invite }} waiting="Opening the cart…" {failed} />
  {/key}
{:else if invite?.class === "teacher"}
  {#key nameOf(invite)}
    <Loaded code={teacherPage()} props={{ openStore, invite }} waiting="Opening your class…" {failed} />
  {/key}
{:else if invite !== undefined && joins}
  <Loaded code={joinPage()} props={{ invite, sit }} {failed} />
{:else if /^#\/join\/?$/i.test(hash)}
  <Loaded code={codePage()} props={{ open }} {failed} />
{:else if invite === undefined && !inLab}
  <Loaded code={start()} props={{ open, fault }} {failed} />
{/if}
{#if shopInvite !== undefined}
  <div hidden={invite === undefined} {@attach closeDialogs}>
    {#key nameOf(shopInvite)}
      <Loaded
        code={shop()}
        props={{ openStore: openShared, invite: shopInvite }}
        waiting="Opening the shop…"
        {failed}
      />
    {/key}
  </div>
{/if}
