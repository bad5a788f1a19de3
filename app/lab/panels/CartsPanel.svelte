<!--
  One cart, two shoppers, and the union of their versions (paper, section 4.4). The task "Bring a removed book back"
  is solved here.

  The carts are the shop's own, stored as values in the nodes. Every read and write is an action of the run.
  The panel imports Yjs, so it is loaded when it is opened.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { versionsIn } from "../model/views/version-graph.ts";
  import { CartWriter } from "../../../src/reconcile/cart.ts";
  import type { Quantities } from "../../../src/reconcile/quantities.ts";
  import { randomHex } from "../../state/hash.ts";
  import { count } from "../../shared/words.ts";
  import { cartsIn, edited, shown } from "../carts/cart-edits.ts";
  import { rolesAmong } from "../carts/cart-story.ts";
  import { BOOKS, quantitiesWords, removedFrom, unionOf } from "../carts/cart-text.ts";
  import { type InHand, inHandAt, quorumAt } from "../carts/shoppers.ts";
  import { type Move, put, wait } from "../lessons/lesson.ts";
  import CartBooks from "../carts/CartBooks.svelte";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { isServing } from "../model/worlds/world.ts";
  import Choice from "./Choice.svelte";

  let { session }: { session: LabSession } = $props();

  /** Enough time for an answer, if any node can give one. */
  const ANSWER_MS = 800;
  /** Each shopper has its own writer name, like each page of the shop. */
  const newWriter = () => new CartWriter(() => randomHex(8));
  const writers = { phone: newWriter(), laptop: newWriter() };

  const scene = $derived(session.scene);
  const nodes = $derived(scene.nodes.filter(isServing));
  const names = $derived(nodes.map(({ name }) => name));
  const first = untrack(() => rolesAmong(names));
  let shopsAt = $state({ phone: first?.phone ?? "", laptop: first?.laptop ?? "" });
  let readerAt = $state(first?.reader ?? "");

  const versions = $derived(versionsIn(scene.world, session.key as Key).versions.filter(({ isSibling }) => isSibling));
  const found = $derived(handAt(readerAt));
  const read = $derived(cartsIn(found.texts));
  const ending = $derived(versions.length === found.texts.length ? "." : `; the disks have ${versions.length} now.`);
  const foundWords = $derived(count(found.texts.length, "version"));
  const strangers = $derived(found.texts.length - read.length);

  function handAt(name: string): InHand {
    const id = session.idOf(name);
    return inHandAt(id === undefined ? [] : scene.world.trace, id ?? scene.nodes[0]!.id, session.key);
  }
  function quorum(name: string, usual: number): number {
    const id = session.idOf(name);
    return id === undefined ? usual : quorumAt(usual, id, scene.nodes, scene.cuts);
  }
  function reading(name: string): readonly Move[] {
    const r = quorum(name, session.options.parameters.r);
    return [{ do: "get", node: name, key: session.key, r }, wait(ANSWER_MS)];
  }
  function write(name: string, value: string, context: InHand["context"]): void {
    const w = quorum(name, session.options.parameters.w);
    session.perform([put(name, session.key, value, context, { w }), wait(ANSWER_MS), ...reading(name)]);
  }
  function change(by: "phone" | "laptop", at: string, book: string, step: number): void {
    const hand = handAt(at);
    const copies = Math.max(0, (shown(hand.texts).get(book) ?? 0) + step);
    write(at, edited(hand.texts, book, copies, writers[by], by), hand.context);
  }
  function handWords(hand: InHand): string {
    if (hand.waits) return "waits for an answer";
    if (hand.failed !== undefined) return `its last request failed: ${hand.failed}`;
    if (hand.how === "nothing") return "has not read the cart yet";
    if (hand.texts.length > 1) return `read ${hand.texts.length} versions: the next change merges them`;
    return hand.how === "read" ? "read one cart" : "wrote its cart";
  }
</script>

{#snippet items(quantities: Quantities)}
  <p class="serif" data-items={[...quantities].map(([id, copies]) => `${id}:${copies}`).join(" ")}>
    {quantitiesWords(quantities)}
  </p>
{/snippet}

<div class="stack" style:--tile="13rem" data-testid="lab-carts">
  <div class="tiles snug">
    {#each ["phone", "laptop"] as const as by (by)}
      {const at = $derived(shopsAt[by])}
      {const hand = $derived(handAt(at))}
      {const cart = $derived(shown(hand.texts))}
      <fieldset class="card stack" disabled={session.performing} data-testid="lab-shopper" data-shopper={by}>
        <legend class="unseen">The {by}</legend>
        <Choice label="The {by} shops at" of={names} words={nodeLabel} bind:value={shopsAt[by]} />
        <p class="small soft" data-testid="lab-hand" data-how={hand.how}>It {handWords(hand)}.</p>
        {@render items(cart)}
        <button data-testid="lab-shopper-read" onclick={() => session.perform(reading(at))}>Read the cart</button>
        {#if hand.how !== "nothing"}
          <ul class="books tight">
            {#each BOOKS as { id, title } (id)}
              {const copies = $derived(cart.get(id) ?? 0)}
              <li class="row" data-book={id}>
                <span class="title">{title}</span>
                <button
                  aria-label="One {title} fewer"
                  data-step="-1"
                  disabled={copies === 0 || hand.waits}
                  onclick={() => change(by, at, id, -1)}
                >
                  −
                </button>
                <span class="numbers">{copies}</span>
                <button
                  aria-label="One {title} more"
                  data-step="1"
                  disabled={hand.waits}
                  onclick={() => change(by, at, id, 1)}
                >
                  +
                </button>
              </li>
            {/each}
          </ul>
        {/if}
      </fieldset>
    {/each}
  </div>

  <div class="row">
    <Choice label="Look for siblings at" of={names} words={nodeLabel} bind:value={readerAt} testid="lab-reader" />
    <button
      disabled={session.performing}
      data-testid="lab-carts-read"
      onclick={() => session.perform(reading(readerAt))}
    >
      Read at {nodeLabel(readerAt)}
    </button>
  </div>
  <p data-testid="lab-carts-found" data-found={found.texts.length} data-versions={versions.length}>
    {#if found.how === "nothing"}
      Nobody has read <code>{session.key}</code> at {nodeLabel(readerAt)} yet{ending}
    {:else}
      {nodeLabel(readerAt)} found {foundWords} of <code>{session.key}</code>{ending}
    {/if}
    {#if strangers > 0}
      {count(strangers, "of them is", "of them are")} no cart, and {strangers === 1 ? "is" : "are"} left out.
    {/if}
  </p>

  {#if read.length > 0}
    <ul class="tiles snug" data-testid="lab-cart-siblings">
      {#each read as cart, i (i)}
        <li class="card">
          <h2 class="minor">Version {i + 1}</h2>
          <p class="small soft">by the {cart.by}</p>
          <CartBooks items={cart.items} removed={removedFrom(cart, read)} others={read.map((other) => other.items)} />
        </li>
      {/each}
    </ul>
  {/if}
  {#if read.length > 1}
    <div class="card" data-testid="lab-cart-union">
      <h2 class="minor">Their union</h2>
      {@render items(unionOf(found.texts))}
    </div>
  {/if}
</div>

<style>
  .books .row {
    flex-wrap: nowrap;
  }
  .title {
    flex: 1;
    color: var(--ink);
  }
  .books button {
    min-width: var(--touch);
    padding: 0;
  }
</style>
