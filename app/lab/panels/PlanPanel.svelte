<!--
  Plans a change of the membership. It first shows what would move. Then the change is made exactly as shown,
  or refused because the ring has changed.
-->
<script lang="ts">
  import type { Plan, PlannedChange } from "../../../src/core/dynamo/membership/membership-plan.ts";
  import { type MovePlan, movePlanAt } from "../model/views/move-plan.ts";
  import type { LabNode } from "../model/worlds/world.ts";
  import { count } from "../../shared/words.ts";
  import { nodeLabel } from "../node-label.ts";
  import type { LabSession } from "../session.svelte.ts";
  import Table from "../../components/Table.svelte";
  import Choice from "./Choice.svelte";

  let { session, seenBy }: { session: LabSession; seenBy: LabNode | undefined } = $props();

  type Kind = "leave" | "remove" | "join" | "move";

  let kind = $state<Kind>("leave");
  let name = $state("");
  let plan = $state.raw<Plan | undefined>();
  /** The data behind a plan that moves tokens. */
  let moves = $state.raw<MovePlan | undefined>();

  const scene = $derived(session.scene);
  const candidates = $derived(scene.nodes.filter(({ state, isLight }) => !isLight && state !== "gone"));
  const subject = $derived(candidates.find((node) => node.name === name) ?? candidates[0]);

  function forget(): void {
    plan = undefined;
    moves = undefined;
  }
  function change(): PlannedChange | undefined {
    if (kind === "move") return undefined;
    if (kind === "join") return { kind: "join", capacity: 1, zone: "new" };
    return subject === undefined ? undefined : { kind, node: subject.id };
  }
  function preview(event: SubmitEvent): void {
    event.preventDefault();
    const wanted = change();
    moves = kind === "move" && seenBy !== undefined ? movePlanAt(scene.world, seenBy.id) : undefined;
    plan =
      moves?.plan ?? (seenBy === undefined || wanted === undefined ? undefined : scene.world.planAt(seenBy.id, wanted));
  }
  function commit(): void {
    if (plan === undefined || subject === undefined || seenBy === undefined) return;
    const { planned } = plan;
    if (moves !== undefined) session.act({ do: "move", node: seenBy.name, swaps: moves.swaps, planned });
    else if (kind === "leave") session.act({ do: "leave", node: subject.name, planned });
    else if (kind === "remove")
      session.act({ do: "remove", node: seenBy.name, target: subject.name, force: false, planned });
    else
      session.act({ do: "join", name: session.freshName(), capacity: 1, zone: "new", via: seenBy.name, light: false });
    forget();
  }
  function pick(node: string): void {
    name = node;
    forget();
  }
</script>

<form class="stack" onsubmit={preview}>
  <div class="fields">
    <label>
      Change
      <select bind:value={kind} onchange={forget} data-testid="lab-change">
        <option value="leave">a node leaves</option>
        <option value="remove">a lost node is removed</option>
        <option value="join">a node is added</option>
        {#if scene.world.abilities.has("move")}<option value="move">move partitions off the busiest node</option>{/if}
      </select>
    </label>
    {#if kind === "leave" || kind === "remove"}
      <Choice
        label="Node"
        of={candidates.map(({ name }) => name)}
        value={subject?.name}
        words={nodeLabel}
        {pick}
        testid="lab-change-node"
      />
    {/if}
  </div>
  <button data-testid="lab-preview">Show what would move</button>
</form>

{#if plan !== undefined}
  <section class="card stack" data-testid="lab-plan" data-moves={plan.moves.length} data-swaps={moves?.swaps.length}>
    <p>
      {#if moves !== undefined}
        {#if session.options.parameters.placement !== 3}
          In placements 1 and 2 the tokens of a node are fixed, so none can move.
        {:else if moves.requests === 0}
          There were no requests in the last minute. Start a load in the World panel.
        {:else if moves.swaps.length === 0}
          The load is even enough: no node is more than 15% above a fair share, or no swap helps.
        {:else}
          {count(moves.swaps.length, "pair")} of partitions would change owners, by {count(moves.requests, "request")}
          of the last
          {Math.round(moves.spanMs / 1_000)} seconds.
        {/if}
      {/if}
      {#if plan.moves.length === 0}
        Nothing has to be copied.
      {:else}
        {count(plan.moves.length, "copy", "copies")} of partitions would have to be made, of
        {session.options.parameters.partitions * session.options.parameters.n} in total.
      {/if}
    </p>
    <Table
      label="Partitions before and after"
      caption="The partitions of which each node is the first owner (its tokens), before and after"
      columns={["Node", "Before", "After", "Copies"]}
    >
      {#each plan.tokens as each (each.node)}
        <tr>
          <th scope="row">
            {scene.nodes.some(({ id }) => id === each.node) ? session.labelOf(each.node) : "the new node"}
          </th>
          <td>{each.before}</td>
          <td>{each.after}</td>
          <td>{plan.moves.filter(({ to }) => to === each.node).length}</td>
        </tr>
      {/each}
    </Table>
    {#if moves !== undefined && moves.swaps.length > 0}
      <Table
        label="Load before and after"
        caption="Requests a second that each node has to serve, as an owner"
        columns={["Node", "Before", "After"]}
        data-testid="lab-move-load"
      >
        {#each moves.load as each (each.node)}
          <tr>
            <th scope="row">{session.labelOf(each.node)}</th>
            <td class="numbers">{each.before.toFixed(1)}</td>
            <td class="numbers">{each.after.toFixed(1)}</td>
          </tr>
        {/each}
      </Table>
    {/if}
    <div class="row">
      <button
        class="primary"
        data-testid="lab-commit"
        disabled={moves !== undefined && moves.swaps.length === 0}
        onclick={commit}
      >
        Make this change
      </button>
      <button onclick={forget}>Cancel</button>
    </div>
  </section>
{/if}
