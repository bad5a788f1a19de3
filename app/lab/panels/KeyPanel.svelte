<!-- Reads and writes a key at the selected node, and shows the key's preference list and what each disk holds. -->
<script lang="ts">
  import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
  import { textOf } from "../model/trace/tracer.ts";
  import { keepsExtraCopy } from "../model/views/key-copies.ts";
  import type { PutContext } from "../model/worlds/actions.ts";
  import type { LabNode } from "../model/worlds/world.ts";
  import { count } from "../../shared/words.ts";
  import NodeName from "../../components/NodeName.svelte";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { ADD_A_BOOK, isCartKey, isShopKey } from "../tabs/shop-keys.ts";
  import Table from "../../components/Table.svelte";

  let { session, seenBy }: { session: LabSession; seenBy: LabNode | undefined } = $props();

  let value = $state("one book");
  let context = $state<PutContext>("seen");
  let quorum = $state(0);

  const scene = $derived(session.scene);
  const parameters = $derived((void scene.number, session.options.parameters));
  const list = $derived(seenBy === undefined ? undefined : scene.world.preferenceListAt(seenBy.id, session.key as Key));
  const rows = $derived(
    list === undefined
      ? []
      : [
          ...list.owners.map((node, i) => ({ node, place: i + 1, role: "owner" })),
          ...list.counted
            .filter((node) => !list.owners.includes(node))
            .map((node) => ({ node, place: 0, role: "former owner" })),
          ...list.fallbacks.map((node, i) => ({ node, place: list.owners.length + i + 1, role: "fallback" })),
        ].map((row) => ({ ...row, ...scene.world.recordsOf(row.node, session.key as Key) })),
  );
  const asked = $derived(quorum === 0 ? {} : { w: quorum });

  const caller = $derived(session.node ?? scene.nodes[0]?.name ?? "");
  /** In real tabs, text would destroy what the shop keeps under its keys. */
  const isShops = $derived(session.live !== undefined && isShopKey(session.key));

  function get(): void {
    session.act({ do: "get", node: caller, key: session.key, ...(quorum === 0 ? {} : { r: quorum }) });
  }
  function put(event: SubmitEvent): void {
    event.preventDefault();
    session.act({ do: "put", node: caller, key: session.key, value: isShops ? ADD_A_BOOK : value, context, ...asked });
  }
  function remove(): void {
    session.act({ do: "delete", node: caller, key: session.key, context, ...asked });
  }
</script>

<form class="stack" onsubmit={put}>
  <div class="fields">
    <label>
      Key
      <input
        type="text"
        bind:value={session.key}
        maxlength={session.traced ? undefined : 100}
        spellcheck="false"
        data-testid="lab-key"
      />
    </label>
    {#if session.traced === undefined && !isShops}
      <label>Value <input type="text" bind:value maxlength="200" data-testid="lab-value" /></label>
      <label>
        The writer has seen (context)
        <select bind:value={context} data-testid="lab-context">
          <option value="seen">what it last read here</option>
          <option value="own">what it last wrote here</option>
          <option value="none">nothing: a blind write</option>
        </select>
      </label>
    {/if}
    {#if session.traced === undefined}
      <label>
        Answers to wait for
        <select bind:value={quorum} data-testid="lab-quorum">
          <option value={0}>as usual: R {parameters.r}, W {parameters.w}</option>
          {#each Array.from({ length: parameters.n }, (_, i) => i + 1) as n (n)}<option value={n}>{n}</option>{/each}
        </select>
      </label>
    {/if}
  </div>
  {#if scene.world.abilities.has("put")}
    <div class="row">
      {#if !isShops || isCartKey(session.key)}
        <button class="primary" data-testid="lab-put">
          {isShops ? "Add a book" : "Write (put)"} at {nodeLabel(caller)}
        </button>
      {/if}
      <button type="button" data-testid="lab-get" onclick={get}>Read (get) at {nodeLabel(caller)}</button>
      {#if !isShops}<button type="button" class="danger" data-testid="lab-delete" onclick={remove}>Delete</button>{/if}
    </div>
    {#if isShops}<p class="small soft">This key is the shop’s. To write text, use a key such as notes/1.</p>{/if}
  {:else if session.traced === undefined}
    <p class="small soft">Only the callers of this simulator run read and write here.</p>
  {/if}
</form>

{#if list === undefined}
  <p class="soft">No running node sees a ring.</p>
{:else if session.drawing.without === "owners"}
  <p class="soft" data-testid="lab-owners-hidden">
    The preference list of <code>{session.key}</code> is hidden for this question.
  </p>
{:else}
  <Table label="The walk of the key" columns={["Place", "Node", "Versions on its disk"]} data-testid="lab-walk">
    {#snippet caption()}
      The walk of <code>{session.key}</code> around the ring, as node {nodeLabel(seenBy?.name ?? "")}
      sees it: first the nodes that must keep a copy (owners), then the fallbacks
    {/snippet}
    {#each rows as row (row.node)}
      <tr class={{ fallback: row.role === "fallback" }}>
        <td>{row.place || "–"} <span class="small soft">{row.role}</span></td>
        <td><NodeName name={session.nameOf(row.node)} mark={session.markOf(row.node)} /></td>
        <td>
          {#if row.damaged}
            <span class="bad">damaged</span>
          {:else if row.record === undefined}
            <span class="soft">{row.isUnknown ? "not reported" : "none"}</span>
          {:else}
            {count(row.record.siblings.length, "version")}
            {#if keepsExtraCopy(scene.world, row.node, session.key as Key)}<em>as an extra copy</em>{/if}
          {/if}
          {#each row.record?.siblings ?? [] as sibling (sibling.operation)}
            {const titles = $derived(session.live?.titlesIn(textOf(sibling.value) ?? ""))}
            {#if titles}<br /><cite class="small">{titles.join(", ") || "An empty cart"}</cite>{/if}
          {/each}
          {#each row.hints as hint (hint.target)}
            <span class="hint">hint for {session.labelOf(hint.target)}</span>
          {/each}
        </td>
      </tr>
    {/each}
  </Table>
{/if}

<style>
  .fallback {
    color: var(--soft);
  }
  .hint {
    margin-left: var(--gap-s);
    padding: 0 0.4rem;
    border-radius: 0.4rem;
    background: var(--heed-paper);
    color: var(--heed);
    font-size: var(--small);
  }
</style>
