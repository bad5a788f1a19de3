<!--
  One cart, two shoppers, and the result of each way to merge their versions (paper, section 4.4).

  The carts are the shop's own, stored as values in the nodes. Every read and write is an action of the run.
  The panel imports Yjs, so it is loaded when it is opened.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import type { Key } from "../../../src/core/protocol/identifiers.ts";
  import { versionsIn } from "../../../src/lab/views/version-graph.ts";
  import { CartWriter } from "../../../src/reconcile/cart.ts";
  import type { Quantities } from "../../../src/reconcile/quantities.ts";
  import { outcomeWords, STRATEGY_IDEAS, STRATEGY_NAMES, isHarm } from "../../components/strategy-words.ts";
  import { randomHex } from "../../state/hash.ts";
  import { count } from "../../shared/words.ts";
  import { type Strategy, boardOf, chosen, edited, readCarts, reconciled, shown } from "../carts/cart-board.ts";
  import { rolesAmong, storyBegins, storyGoesOn } from "../carts/cart-story.ts";
  import { BOOKS, quantitiesWords, removedFrom, titleOf } from "../carts/cart-text.ts";
  import { type InHand, inHandAt, quorumAt, writesOf } from "../carts/shoppers.ts";
  import { type Move, put, wait } from "../lessons/lesson.ts";
  import CartBooks from "../carts/CartBooks.svelte";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { isServing } from "../../../src/lab/worlds/world.ts";
  import Choice from "./Choice.svelte";

  let { session, isTask }: { session: LabSession; isTask: boolean } = $props();

  /** Enough time for an answer, if any node can give one. */
  const ANSWER_MS = 800;
  const NAMES = { ...STRATEGY_NAMES, "last-write-wins": "last write wins" };
  const IDEAS = {
    ...STRATEGY_IDEAS,
    "last-write-wins": "The version with the latest time stays, whatever the others have.",
  };
  /** Each shopper has its own writer name, like each page of the shop. */
  const newWriter = () => new CartWriter(() => randomHex(8));
  const writers = { phone: newWriter(), laptop: newWriter(), reader: newWriter() };

  const scene = $derived(session.scene);
  const nodes = $derived(scene.nodes.filter(isServing));
  const names = $derived(nodes.map(({ name }) => name));
  const first = untrack(() => rolesAmong(names));
  let shopsAt = $state({ phone: first?.phone ?? "", laptop: first?.laptop ?? "" });
  let readerAt = $state(first?.reader ?? "");

  const writes = $derived(writesOf(scene.world.trace, session.key));
  const versions = $derived(versionsIn(scene.world, session.key as Key).versions.filter(({ isSibling }) => isSibling));
  const found = $derived(handAt(readerAt));
  const read = $derived(readCarts(found.texts, writes));
  const foundWords = $derived(count(found.texts.length, "version"));
  const strangers = $derived(found.texts.length - read.length);
  const board = $derived(read.length === 0 ? undefined : boardOf(read));
  /** The cart chosen by hand. Until somebody chooses, it is that of the observed-remove set. */
  let wishes = $state.raw<Quantities | undefined>();
  const wished = $derived(
    wishes ?? board?.outcomes.find(({ strategy }) => strategy === "observed-remove")?.quantities ?? new Map(),
  );
  let said = $state("");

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
  /** Plays the moves at once. The time bar can show their messages afterwards. */
  function perform(moves: readonly Move[]): void {
    wishes = undefined;
    session.perform(moves);
  }
  function write(name: string, value: string, context: InHand["context"]): void {
    const w = quorum(name, session.options.parameters.w);
    perform([put(name, session.key, value, context, { w }), wait(ANSWER_MS), ...reading(name)]);
  }
  function change(by: "phone" | "laptop", at: string, book: string, step: number): void {
    const hand = handAt(at);
    const copies = Math.max(0, (shown(hand.texts).get(book) ?? 0) + step);
    write(at, edited(hand.texts, book, copies, writers[by], by), hand.context);
  }
  function use(strategy: Strategy): void {
    said = `Written at ${readerAt}: the cart of “${NAMES[strategy]}”, in place of ${foundWords}.`;
    write(readerAt, reconciled(read, strategy, writers.reader, "reader"), found.context);
  }
  function choose(): void {
    said = `Written at ${readerAt}: what you chose, in place of ${foundWords}.`;
    write(readerAt, chosen(read, wished, writers.reader, "reader"), found.context);
  }
  function wish(book: string, copies: number): void {
    wishes = new Map([...wished, [book, copies] as const].filter(([, wanted]) => wanted > 0));
  }
  function playStory(): void {
    const roles = rolesAmong(names);
    if (roles === undefined) return;
    shopsAt = roles;
    readerAt = roles.reader;
    said = "";
    wishes = undefined;
    session.touched = true;
    session.show([...storyBegins(names, session.key), ...storyGoesOn(names, session.key)]);
  }

  function versionWords(index: number): string {
    return `version ${index + 1}, by ${read[index]?.cart.by ?? "nobody"}`;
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
  {#if !isTask}<div class="row">
      <button class="primary" data-testid="lab-carts-story" disabled={names.length < 3} onclick={playStory}>
        Play the story
      </button>
      {#if session.performing}
        <button data-testid="lab-carts-finish" onclick={() => session.finish()}>Skip to the end</button>
      {/if}
      <span class="small soft">
        Two shoppers share a cart, and the network between them is cut. You can also shop by hand and cut the network
        yourself.
      </span>
    </div>{/if}

  <div class="tiles snug">
    {#each ["phone", "laptop"] as const as by (by)}
      {@const at = shopsAt[by]}
      {@const hand = handAt(at)}
      {@const cart = shown(hand.texts)}
      <fieldset class="card stack" disabled={session.performing} data-testid="lab-shopper" data-shopper={by}>
        <legend class="unseen">The {by}</legend>
        <Choice label="The {by} shops at" of={names} words={nodeLabel} bind:value={shopsAt[by]} />
        <p class="small soft" data-testid="lab-hand" data-how={hand.how}>It {handWords(hand)}.</p>
        {@render items(cart)}
        <button data-testid="lab-shopper-read" onclick={() => perform(reading(at))}>Read the cart</button>
        {#if hand.how !== "nothing"}
          <ul class="books tight">
            {#each BOOKS as { id, title } (id)}
              {@const copies = cart.get(id) ?? 0}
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
    <Choice
      label="Merge the versions found at"
      of={names}
      words={nodeLabel}
      bind:value={readerAt}
      testid="lab-reader"
    />
    <button disabled={session.performing} data-testid="lab-carts-read" onclick={() => perform(reading(readerAt))}>
      Read at {nodeLabel(readerAt)}
    </button>
  </div>
  <p data-testid="lab-carts-found" data-found={found.texts.length} data-versions={versions.length}>
    {#if found.how === "nothing"}Nobody has read <code>{session.key}</code> at {nodeLabel(readerAt)} yet.{:else}{nodeLabel(
        readerAt,
      )} found
      {foundWords}
      of <code>{session.key}</code>{/if}{versions.length === found.texts.length
      ? "."
      : `; the disks have ${versions.length} now.`}
    {#if strangers > 0}{count(strangers, "of them is", "of them are")} no cart, and
      {strangers === 1 ? "is" : "are"} left out.{/if}
  </p>

  {#if board !== undefined}
    {@const disabled = session.performing || strangers > 0}
    <ul class="tiles snug" data-testid="lab-cart-siblings">
      {#each read as { text, cart, at }, i (text)}
        <li class="card">
          <h2 class="minor">Version {i + 1}</h2>
          <p class="small soft">by the {cart.by}, at {new Date(at).toISOString().slice(11, 23)} by its node’s clock</p>
          <CartBooks
            items={cart.items}
            removed={removedFrom(
              cart,
              read.map((other) => other.cart),
            )}
            others={read.map((other) => other.cart.items)}
          />
        </li>
      {/each}
    </ul>
    <h2 class="minor">Side by side</h2>
    <ul class="tiles snug">
      {#each board.outcomes as outcome (outcome.strategy)}
        <li class="card stack" data-testid="lab-cart-outcome" data-strategy={outcome.strategy}>
          <div>
            <h3 class="name">{NAMES[outcome.strategy]}</h3>
            <p class="small soft">{IDEAS[outcome.strategy]}</p>
          </div>
          {@render items(outcome.quantities)}
          <ul class="small" data-testid="lab-cart-effects">
            {#each outcomeWords(outcome, board.comparison, titleOf, versionWords) as sentence (sentence)}
              <li class:bad={isHarm(sentence)}>{sentence}</li>
            {/each}
          </ul>
          <button {disabled} data-testid="lab-cart-use" onclick={() => use(outcome.strategy)}>Write this cart</button>
        </li>
      {/each}
      <li class="card stack" data-testid="lab-cart-outcome" data-strategy="ask-me">
        <div>
          <h3 class="name">ask me</h3>
          <p class="small soft">The shopper knows best.</p>
        </div>
        {@render items(wished)}
        <ul class="books tight">
          {#each BOOKS as { id, title } (id)}
            <li>
              <label class="row">
                <span class="title">{title}</span>
                <input
                  type="number"
                  min="0"
                  max="9"
                  value={wished.get(id) ?? 0}
                  data-book={id}
                  onchange={(event) => wish(id, Math.max(0, Math.min(9, event.currentTarget.valueAsNumber || 0)))}
                />
              </label>
            </li>
          {/each}
        </ul>
        <button {disabled} data-testid="lab-cart-use" onclick={choose}>Write my choice</button>
      </li>
    </ul>
    <p class="small soft">
      The observed-remove set is the measure of what the shoppers wanted, because it knows for each copy whether a
      version removed it or never saw it. Each write carries the context of this read, a note of what it saw, so it
      replaces exactly the versions above.
    </p>
  {/if}
  <p class="small optional" role="status">{said}</p>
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
  .books input {
    width: 4.5rem;
  }
  .name::first-letter {
    text-transform: uppercase;
  }
</style>
