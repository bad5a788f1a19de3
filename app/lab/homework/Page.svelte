<!-- The frame of a homework page: navigation, heading and document title. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  interface Props {
    title: string;
    /** A line above the title. */
    kicker?: string;
    up?: { readonly href: string; readonly words: string };
    width?: "narrow" | "wide";
    children: Snippet;
  }
  let {
    title,
    kicker,
    up = { href: "#/lab/lessons", words: "The course" },
    width = "wide",
    children,
  }: Props = $props();
</script>

<svelte:head>
  <title>{title} · Tabring Lab</title>
</svelte:head>

<main class="stack {width}" {@attach () => scrollTo(0, 0)}>
  <header class="tight breaks">
    <nav class="row" aria-label="Lab">
      <p class="brand"><a href="#/">Tabring</a></p>
      <a class="alone" href={up.href}>{up.words}</a>
    </nav>
    {#if kicker}<p class="small soft">{kicker}</p>{/if}
    <h1>{title}</h1>
  </header>
  {@render children()}
</main>

<style>
  main {
    max-width: 76rem;
    margin: 0 auto;
    padding: var(--gap-s) var(--gap) var(--gap-l);
  }
  main,
  main :global(:is(section, form).stack) {
    grid-template-columns: minmax(0, 1fr);
  }
  .narrow {
    max-width: 44rem;
  }
  nav {
    column-gap: var(--gap-l);
  }
  h1 {
    font-size: clamp(var(--title), 4vw, var(--display));
  }
  main :global(textarea) {
    width: 100%;
    padding: var(--gap-s) 0.75rem;
    border: 1px solid var(--line);
    border-radius: var(--round);
    background: var(--card);
    color: inherit;
    font: inherit;
  }
</style>
