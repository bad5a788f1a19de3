<!--
  The layout shared by the tour and the bench: the header, the ring with its legend and node menu, and presentation mode
  (large type). A guided page also has a card. On a phone, the ring and the card then fill the screen exactly, and the
  card's `.next` row is always visible.
-->
<script lang="ts">
  import { type Snippet, onMount } from "svelte";
  import Loaded from "../../components/Loaded.svelte";
  import { fragmentBig, isBig } from "../place.ts";
  import type { LabSession } from "../session.svelte.ts";
  import RingStage from "./RingStage.svelte";

  interface Props {
    session: LabSession;
    title?: string | undefined;
    /** Replaces the heading "Lab" with a link back to where the page belongs. */
    parent?: { readonly title: string; readonly href: string } | undefined;
    /** Leaves out the legend, and fits the page into the window. */
    calm?: boolean;
    /** Replaces everything on the stage. */
    subject?: Snippet<[session: LabSession]> | undefined;
    links: Snippet;
    notes?: Snippet;
    /** Replaces the drawing. */
    instead?: Snippet | undefined;
    caption: Snippet;
    below?: Snippet;
    card?: Snippet<[session: LabSession, big: boolean]> | undefined;
    children?: Snippet;
    /** The height in pixels that the bottom sheet covers. */
    covered?: number;
    more?: () => void;
    /** Additional keyboard shortcuts and their handlers. */
    keys?: Readonly<Record<string, () => void>>;
  }
  let {
    session,
    title,
    parent,
    calm = false,
    subject,
    links,
    notes,
    instead,
    caption,
    below,
    card,
    children,
    covered = 0,
    more,
    keys,
  }: Props = $props();

  const failed = "This could not be loaded.";
  const menu = () => import("./NodeMenu.svelte");
  const legend = () => import("./Legend.svelte");

  let big = $state(isBig(location.hash));
  /** The node whose menu is open, or the button of the open legend. */
  let anchor = $state<HTMLElement>();
  const close = (): void => (anchor = undefined);
  const toggle = (element: typeof anchor): void => void (anchor = anchor === element ? undefined : element);

  onMount(() => {
    window.tabringLab = session;
    return () => {
      session.pause();
      if (window.tabringLab === session) window.tabringLab = undefined;
    };
  });

  /** Toggles presentation mode (large type for a projector). The choice is stored in the URL. */
  function present(): void {
    big = !big;
    history.replaceState(history.state, "", fragmentBig(location.hash, big));
  }
  function onkeydown(event: KeyboardEvent): void {
    const action = { p: () => session.toggle(), b: present, ...keys }[event.key];
    if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target instanceof Element && event.target.matches("input, select, textarea")) return;
    event.preventDefault();
    action();
  }
</script>

<svelte:head>
  <title>{title === undefined ? "" : `${title} · `}Tabring Lab</title>
</svelte:head>
<svelte:window {onkeydown} />

<div
  class={["page lab", { big, calm, guided: card }]}
  style:--sheet="{covered}px"
  data-testid="lab-page"
  data-big={big}
>
  <header class="row">
    <p class="brand"><a href="#/">Tabring</a></p>
    <h1>
      {#if parent}<a class="alone" href={parent.href}>{parent.title}</a>{:else}Lab{/if}
    </h1>
    {@render links()}
    <button class="plain desk" aria-pressed={big} aria-keyshortcuts="b" data-testid="lab-big" onclick={present}>
      Big type
    </button>
  </header>
  <main>
    {@render notes?.()}
    <div class="parts" hidden={session.scene.nodes.length === 0}>
      <section class="card stage" id="stage" aria-label={subject ? "The drawing" : "The cluster"}>
        {#if subject}
          <div class="subject">{@render subject(session)}</div>
        {:else if instead}
          {@render instead()}
        {:else}
          {#if !calm}
            <button class="plain corner" aria-haspopup="dialog" onclick={(event) => toggle(event.currentTarget)}>
              Legend
            </button>
          {/if}
          {#if card}
            <button class="plain corner right" onclick={() => session.toggle()}>
              {session.playing ? "Pause" : "Play"}
            </button>
          {/if}
          <RingStage {session} pressed={toggle} />
        {/if}
        {#if !subject}<div class="caption">{@render caption()}</div>{/if}
        {@render below?.()}
      </section>
      {#key anchor}
        {#if anchor?.matches("[data-node]")}
          <Loaded code={menu()} props={{ session, anchor, close, more }} {failed} />
        {:else if anchor}
          <Loaded code={legend()} props={{ anchor, close }} {failed} />
        {/if}
      {/key}
      <div class="side stack">
        {@render card?.(session, big)}
        {@render children?.()}
      </div>
    </div>
  </main>
</div>

<style>
  .page {
    --ring: clamp(15rem, 100vh - 15rem, 44rem);
    display: flex;
    flex-direction: column;
    gap: var(--gap-s);
    width: 100%;
    max-width: 90rem;
    margin: 0 auto;
    padding: 0.25rem var(--gap) calc(var(--sheet) + var(--gap-s));
  }
  header {
    gap: 0 0.75rem;
  }
  h1 {
    margin-right: auto;
    font-size: var(--lead);
  }
  h1::before {
    content: "/" / "";
    margin-right: 0.75rem;
    color: var(--soft);
    font-weight: 400;
  }
  header :global(:is(a.alone, button.plain)),
  .brand a {
    padding: 0 0.25rem;
    border: 0;
    font-weight: 600;
    text-decoration: none;
  }
  header :global(:is(a.alone, button.plain):hover),
  .brand a:hover {
    text-decoration: underline;
  }
  main {
    display: contents;
  }
  .parts:not([hidden]) {
    display: grid;
    grid-template-columns: minmax(0, 1.1fr) minmax(0, 1fr);
    gap: var(--gap);
    align-items: start;
  }
  .stage {
    position: sticky;
    top: 0;
    display: flex;
    flex-direction: column;
    padding: var(--gap-s);
  }
  .subject {
    position: absolute;
    inset: min(3%, var(--gap));
  }
  .corner {
    z-index: 1;
    position: absolute;
    inset: 0 auto auto 0;
    min-width: var(--touch);
    font-size: var(--small);
  }
  .right {
    inset: 0 0 auto auto;
  }
  .caption {
    flex: none;
    min-height: 2.6em;
    align-content: center;
    line-height: 1.3;
    text-align: center;
  }
  /* Wide tables scroll inside their panel and do not widen the page. */
  .page :global(.stack) {
    grid-template-columns: minmax(0, 1fr);
  }
  .page :global(.task) {
    display: flex;
    flex-direction: column;
    border-color: var(--act);
  }
  .page :global(.next) {
    position: sticky;
    bottom: 0;
    margin-top: auto;
    background: var(--card);
    box-shadow: 0 0 0 var(--gap-s) var(--card);
  }
  /* Presentation mode: the ring and one panel, readable from the back of a room. Number keys switch panels. */
  .big {
    --small: 1.125rem;
    --text: 1.375rem;
    --lead: 1.625rem;
    --title: 2rem;
    --ring: max(18rem, 100vh - 8rem);
    max-width: none;
    font-size: var(--text);
  }
  .big .parts {
    grid-template-columns: minmax(0, 1.5fr) minmax(0, 1fr);
  }
  .big :global(.aside) {
    display: none;
  }
  @media (max-width: 62rem) {
    .page:not(.guided) .parts {
      grid-template-columns: minmax(0, 1fr);
    }
    .stage {
      position: relative;
    }
  }
  @media (max-width: 40rem) {
    .page {
      padding-inline: var(--gap-s);
    }
    .page .parts:not([hidden]) {
      display: flex;
      flex-direction: column;
      align-items: stretch;
      gap: var(--gap-s);
    }
    /* These buttons are only useful with a projector or a keyboard. Their shortcuts still work here. */
    .page :global(.desk) {
      display: none;
    }
    /* One row has room for the way back or for the brand, not for both. */
    header:has(h1 a) .brand,
    h1:has(a)::before {
      display: none;
    }
    header:has(h1 a) {
      gap: 0 0.25rem;
    }
    h1 a {
      font-size: var(--text);
    }
    h1 a::before {
      content: "‹\a0" / "";
    }
    .caption {
      font-size: 0.875em;
    }
  }
  /* A calm page fills the window. Only the card or the panel scrolls, so the stage and the task stay in sight. */
  @media (min-width: 40.01rem), (min-width: 32rem) and (max-height: 29.99rem) {
    :global(#app:has(.lab.calm)) {
      display: flex;
      flex-direction: column;
      height: 100dvh;
    }
    .page.page.calm {
      --ring: 100%;
      flex: 1 1 0;
      min-height: 0;
      max-height: 75rem;
      padding-bottom: min(2dvh, var(--gap));
    }
    .page.calm div.parts:not([hidden]) {
      flex: 1 1 0;
      grid-template: minmax(0, 1fr) / minmax(0, 1fr) minmax(0, 1fr);
      align-items: stretch;
      min-height: 0;
    }
    .calm .stage {
      --cluster-height: 100%;
      display: grid;
      grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    }
    .calm .side {
      display: flex;
      flex-direction: column;
      gap: var(--gap-s);
    }
    .calm :global(.task) {
      flex: 1 1 auto;
      overflow-y: auto;
    }
    .calm:has(:global(#panel)) :global(.task) {
      flex: none;
      gap: var(--gap-s);
      max-height: 60%;
    }
    .calm :global(#panel) {
      flex: 1 1 0;
      overflow-y: auto;
    }
  }
  @media (min-width: 62rem) and (min-height: 36.01rem) {
    .page.calm:not(:has(:global(#panel))) div.parts {
      grid-template-columns: minmax(0, 1.9fr) minmax(0, 1fr);
    }
    .calm:not(:has(:global(#panel))) :global(.task) {
      padding: 1.5rem;
      font-size: clamp(var(--text), min(2.5dvh, 1.6vw), 1.5 * var(--text));
      line-height: 1.35;
    }
    .calm.big:not(:has(:global(#panel))) :global(.task) {
      font-size: clamp(var(--text), min(3.3dvh, 2.15vw), 2 * var(--text));
    }
    .calm:not(:has(:global(#panel))) :global(.task h2) {
      font-size: 1.4em;
    }
    .calm:not(:has(:global(#panel))) :global(.task .small) {
      font-size: 0.8em;
    }
  }
  /* In a low window, such as at 200% zoom, the ring stays in sight beside the card. */
  @media (min-width: 32rem) and (max-height: 29.99rem) {
    .page.guided {
      --ring: calc(100dvh - 7.5rem);
      gap: 0;
    }
    .page.guided .parts:not([hidden]) {
      display: grid;
      grid-template-columns: minmax(0, 1fr) minmax(0, 1.1fr);
      align-items: start;
    }
    .guided .stage {
      position: sticky;
    }
    .page.guided :global(.task) {
      gap: var(--gap-s);
      max-height: none;
      padding: 0.625rem;
      line-height: 1.35;
    }
  }
  /* Keep these breakpoints in sync with Sheet.svelte. The ring fills the space left by the sheet or card. */
  @media (max-width: 40rem) and (min-height: 30rem) {
    .page {
      --ring: max(7rem, 100dvh - var(--sheet) - 3.5rem);
      gap: 0.25rem;
    }
    /* Leave room for the header, which is also visible. */
    .page:has(:global([data-height="low"])) {
      --ring: max(14rem, 100dvh - var(--sheet) - 9.5rem);
    }
    /* The strip above a full sheet has room only for the legend's button and the nodes. */
    .page:has(:global([data-height="full"])) :global(.cluster .keys) {
      display: none;
    }
    .page:has(:global([data-height="full"])) :global(.cluster .parts) {
      padding-left: 4rem;
    }
    /* Students have the class bar above the page. */
    :global(#app:has(.lab.guided)) {
      display: flex;
      flex-direction: column;
      height: 100dvh;
    }
    .guided,
    .guided .parts,
    .guided .stage > :global(svg) {
      flex: 1 1 0;
      min-height: 0;
    }
    .guided .stage {
      flex: 1 0 min(36dvh, 100%);
      min-height: 0;
    }
    .calm .stage {
      --cluster-height: 100%;
      --ring: 100%;
      display: grid;
      grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    }
    /* A task stays in sight above its panel. */
    .calm:has(:global([data-covers="true"])) :global(:is(.stage, .task .heading)) {
      display: none;
    }
    .guided .side {
      display: contents;
    }
    .guided :global(.task) {
      gap: var(--gap-s);
      min-height: 32dvh;
      padding: 0.625rem;
      overflow-y: auto;
      line-height: 1.35;
    }
    .guided :global(.task h2) {
      font-size: var(--lead);
    }
  }
</style>
