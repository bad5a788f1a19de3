<!--
  The ring as one node sees it: partitions around the edge, nodes inside, messages between them, and a line to each
  owner of the selected key from the partition that makes it an owner.

  Nodes that are partitioned from the rest are drawn on a shelf below the ring. Dragging a node there disconnects it,
  and dragging it back reconnects it.

  The lists next to the ring show the same information as text.
-->
<script lang="ts">
  import { firstOwners } from "../../../src/lab/views/first-owners.ts";
  import type { NodeId } from "../../../src/core/protocol/identifiers.ts";
  import type { Flight, LabNode } from "../../../src/lab/worlds/world.ts";
  import { NODE_COLOURS } from "../../components/node-marks.ts";
  import NodeMark from "../../components/NodeMark.svelte";
  import { tokenOf } from "../../state/hash.ts";
  import { type Tag, tagsOf } from "./node-tags.ts";
  import RingBand from "./RingBand.svelte";
  import RingTag from "./RingTag.svelte";
  import { FAMILIES, familyOf } from "./message-families.ts";
  import {
    type Island,
    SHELF_HEIGHT,
    SHELF_TOP,
    actsOfMove,
    dropAt,
    groupsOf,
    islandsOf,
    placesOn,
  } from "./node-groups.ts";
  import { NODES_RADIUS, SIZE, TOKENS_INNER, onTheWay, pointAt, walkOf, pairsOf, type Point } from "./ring-geometry.ts";
  import type { LabSession } from "../session.svelte.ts";
  import { STATE_WORDS } from "../lab-words.ts";
  import { nodeLabel } from "../node-label.ts";
  import { count } from "../../shared/words.ts";
  import { tagPlaces, tagWidth } from "./tag-places.ts";

  interface Props {
    session: LabSession;
    /** Whether the shelf is drawn while it is empty. */
    shelf: boolean;
    /** Called with the node that was pressed, or with nothing when one is dragged. */
    pressed: (node: SVGElement | undefined) => void;
  }
  let { session, shelf, pressed }: Props = $props();

  const MIDDLE = SIZE / 2;
  const TAG_STEP = 32;
  const heightFor = (tags: readonly Tag[] = []): number => TAG_STEP * (tags.length + 1) + 4;
  /** A longer key would run into the ring. */
  const KEY_LENGTH_MAX = 16;

  /** A node being pressed or dragged. Dragging starts once the pointer has moved beyond a small jitter threshold. */
  interface Drag {
    readonly node: NodeId;
    readonly pointer: number;
    readonly from: Point;
    readonly at: Point;
    readonly moved: boolean;
  }
  const TREMBLE = 12;
  const STEPS: Readonly<Record<string, number>> = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 };
  /** Up to this many nodes, each has a full-size touch target on a phone. With more, users can use the list. */
  const TOUCHED_MAX = 12;
  /** With more nodes, their labels would cover each other. */
  const TAGGED_MAX = 16;
  let svg: SVGSVGElement | undefined = $state();
  let drag = $state.raw<Drag | undefined>();
  /** True after a drag, so that the click that ends the drag does not select the node. */
  let justDragged = false;

  const { scene, seenBy, drawing } = $derived(session);
  const shown = $derived(scene.nodes.filter(({ state }) => state !== "gone" && state !== "wiped"));
  /** Groups of nodes that can reach each other. The first is drawn on the ring, the others on the shelf. */
  const groups = $derived(groupsOf(shown, scene.cuts));
  const islands = $derived(islandsOf(groups.slice(1)));
  const groupOf = $derived(new Map(groups.flatMap((group, i) => group.map(({ id }) => [id, i] as const))));
  const hasShelf = $derived(shelf || groups.length > 1);
  const isAlone = $derived(shown.length === 1 && drawing.without === "ring");
  const tags = $derived(
    new Map(
      shown.length > TAGGED_MAX ? [] : shown.map((node) => [node.id, tagsOf(node, scene.world, session.key, drawing)]),
    ),
  );
  /** The shelf grows with its nodes' labels, which would otherwise cover its heading. */
  const shelfHeight = $derived(
    Math.max(SHELF_HEIGHT, ...groups.slice(1).flatMap((group) => group.map(({ id }) => heightFor(tags.get(id))))),
  );
  const canCut = $derived(scene.world.abilities.has("cut") && scene.world.abilities.has("heal"));
  const places = $derived.by(() => {
    const around = shown.filter(({ isServer }) => !isServer);
    const all = around.map(({ id }, i): [NodeId, Point] => [
      id,
      pointAt((i + 0.5) / around.length, isAlone ? 0 : NODES_RADIUS),
    ]);
    // A server is not part of the ring, so it gets a corner.
    shown
      .filter(({ isServer }) => isServer)
      .forEach(({ id }, i) => all.push([id, { x: SIZE - radius - 8 - i * (2 * radius + 12), y: radius + 8 }]));
    // Later entries replace earlier ones.
    for (const island of islands)
      placesOn(island, radius).forEach((place, i) =>
        all.push([island.nodes[i]!.id, { ...place, x: place.x - roomForTags(island) }]),
      );
    if (drag?.moved === true) all.push([drag.node, drag.at]);
    return new Map(all);
  });
  const radius = $derived(shown.length <= 8 ? 36 : shown.length <= TAGGED_MAX ? 27 : shown.length <= 30 ? 16 : 10);
  /** Messages are drawn larger if there are few nodes. */
  const scale = $derived(shown.length <= TAGGED_MAX ? 2.2 : 1);
  const lists = $derived(seenBy === undefined || drawing.without === "ring" ? [] : scene.world.listsAt(seenBy.id));
  const firsts = $derived(firstOwners(lists, scene.nodes));
  const partition = $derived(lists.length === 0 ? undefined : tokenOf(session.key, lists.length));
  const list = $derived(partition === undefined || drawing.without ? undefined : lists[partition]);
  const walk = $derived(walkOf(firsts, partition ?? 0, list?.owners ?? []));
  const shortKey = $derived(
    session.key.length > KEY_LENGTH_MAX ? `${session.key.slice(0, KEY_LENGTH_MAX - 1)}…` : session.key,
  );
  /** The area that the labels of each node above the shelf take. */
  const tagBoxes = $derived.by(() => {
    const above = [...tags].filter(([id]) => places.get(id)!.y <= SHELF_TOP);
    const sizes = above.map(([, all]) => ({
      width: Math.max(0, ...all.map(({ words }) => tagWidth(words))),
      height: TAG_STEP * all.length,
    }));
    const centres = tagPlaces(
      above.map(([id]) => places.get(id)!),
      sizes,
      radius + 7,
    );
    return new Map(above.map(([id], i) => [id, { ...centres[i]!, ...sizes[i]! }]));
  });
  const drawn = $derived(
    session.frame.flights.flatMap((flight) => {
      const family = familyOf(flight.kind, flight.role);
      if (!session.draws(flight)) return [];
      const at = placeOf(flight);
      return at === undefined ? [] : [{ flight, family, at }];
    }),
  );
  /**
   * Blocked links between visible nodes, one per pair. Links between groups need no line, because the groups are drawn
   * apart.
   */
  const cuts = $derived(
    pairsOf(scene.cuts.filter(({ from, to }) => groupOf.get(from) === groupOf.get(to))).flatMap(
      ({ from, to, both }) => {
        const [a, b] = [places.get(from), places.get(to)];
        return a === undefined || b === undefined ? [] : [{ a, b, both }];
      },
    ),
  );

  /** How far to shift an island's nodes to the left so that their labels fit next to them. */
  function roomForTags({ nodes, width }: Island<LabNode>): number {
    return Math.max(0, Math.min(100, width / nodes.length / 2 - radius - 10));
  }

  function placeOf(flight: Flight): Point | undefined {
    const [from, to] = [places.get(flight.from), places.get(flight.to)];
    if (from === undefined || to === undefined) return undefined;
    if (flight.fate === "held") return onTheWay(from, to, flight.arrivesAt === undefined ? 0.5 : 0.86);
    const isStill = session.playing && session.reducedMotion.matches;
    if (flight.arrivesAt === undefined || isStill) return onTheWay(from, to, 0.5);
    const whole = Math.max(1, flight.arrivesAt - flight.sentAt);
    const gone = Math.min(1, Math.max(0, (session.frame.now - flight.sentAt) / whole));
    return onTheWay(from, to, 0.12 + 0.76 * gone);
  }

  function roleOf(node: NodeId): { word: string; number: number } | undefined {
    if (list === undefined) return undefined;
    const owner = list.owners.indexOf(node);
    if (owner >= 0) return { word: "owner", number: owner + 1 };
    const fallback = list.fallbacks.indexOf(node);
    return fallback >= 0 ? { word: "fallback", number: list.owners.length + fallback + 1 } : undefined;
  }

  function describe(node: LabNode): string {
    const role = roleOf(node.id);
    const share = count(firsts.filter((owner) => owner === node.id).length, "partition");
    const roleWords = role === undefined ? "" : `, number ${role.number} of the walk of ${session.key}`;
    const cutOff = (groupOf.get(node.id) ?? 0) > 0 ? ", cut off from the ring" : "";
    const has = (tags.get(node.id) ?? []).map(({ words }) => `, ${words}`).join("");
    const who = `${node.isServer ? "Server" : "Node"} ${nodeLabel(node.name)}`;
    return `${who}: ${STATE_WORDS[node.state]}${cutOff}, zone ${node.zone}, ${share}${roleWords}${has}`;
  }

  function bring(node: LabNode, to: "ring" | number): void {
    for (const act of actsOfMove(shown, scene.cuts, node.name, to)) if (!session.act(act)) return;
  }
  /** The position of the pointer in the coordinates of the drawing. */
  function pointOf(event: PointerEvent): Point | undefined {
    const matrix = svg?.getScreenCTM()?.inverse();
    if (matrix === undefined) return undefined;
    // A DOMPoint has no own properties, so it would lose its coordinates when it is spread.
    const { x, y } = new DOMPoint(event.clientX, event.clientY).matrixTransform(matrix);
    return { x, y };
  }
  function onpointerdown(event: PointerEvent, node: LabNode): void {
    const at = pointOf(event);
    justDragged = false;
    if (!canCut || event.button !== 0 || drag !== undefined || at === undefined) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    drag = { node: node.id, pointer: event.pointerId, from: at, at, moved: false };
  }
  function onpointermove(event: PointerEvent): void {
    const at = pointOf(event);
    if (drag?.pointer !== event.pointerId || at === undefined) return;
    const moved = drag.moved || Math.hypot(at.x - drag.from.x, at.y - drag.from.y) > TREMBLE;
    drag = { ...drag, at, moved };
    if (moved) pressed(undefined);
  }
  function onpointerup(event: PointerEvent, node: LabNode): void {
    if (drag?.pointer !== event.pointerId) return;
    const { moved, at } = drag;
    drag = undefined;
    if (!moved) return;
    justDragged = true;
    bring(node, dropAt(islands, at));
  }
  function onpointercancel(event: PointerEvent): void {
    if (drag?.pointer === event.pointerId) drag = undefined;
  }
  function choose(event: Event, node: LabNode): void {
    if (!justDragged || event.type === "keydown") {
      session.node = node.name;
      pressed(event.currentTarget as SVGElement);
    }
    justDragged = false;
  }

  function onkeydown(event: KeyboardEvent, node: LabNode): void {
    const step = STEPS[event.key];
    const isBare = !event.ctrlKey && !event.metaKey && !event.altKey;
    if (event.key === "Escape") drag = undefined;
    if (event.key === "x" && canCut && isBare) bring(node, (groupOf.get(node.id) ?? 0) > 0 ? "ring" : 0);
    else if (event.key === "Enter" || event.key === " ") choose(event, node);
    else if (step !== undefined) {
      session.node = shown.at((shown.indexOf(node) + step) % shown.length)!.name;
      document.getElementById(`ring-node-${session.node}`)?.focus();
    } else return;
    event.preventDefault();
  }
</script>

<svg
  bind:this={svg}
  viewBox={isAlone ? "150 130 320 320" : `0 0 ${SIZE} ${hasShelf ? SHELF_TOP + shelfHeight : SIZE}`}
  role="group"
  aria-label="The ring as {nodeLabel(seenBy?.name ?? 'nobody')} sees it, with its nodes"
  data-testid="lab-ring"
>
  <NodeMark prefix="lab" />
  {#each hasShelf ? islands : [] as island, i (i)}
    {@const full = island.nodes.length > 0}
    {@const offer = canCut ? "Drag nodes here to cut them off" : "No node is cut off"}
    <g class="island" class:full class:over={drag?.moved === true && dropAt(islands, drag.at) === i}>
      <rect x={island.x} y={SHELF_TOP} width={island.width} height={shelfHeight - 4} rx="14" />
      <text x={island.x + island.width / 2} y={SHELF_TOP + (full ? 20 : 58)}>
        {full ? "Cut off from the ring" : offer}
      </text>
    </g>
  {/each}
  {#if partition !== undefined}
    {#each list?.owners ?? [] as owner, i (owner)}
      {@const from = pointAt((partition + (walk[i] ?? 0) + 0.5) / lists.length, TOKENS_INNER)}
      {@const place = places.get(owner)}
      {#if place !== undefined}<line x1={from.x} y1={from.y} x2={place.x} y2={place.y} class="walk" />{/if}
    {/each}
    <RingBand {session} {firsts} {partition} {walk} />
    <text x="2" y={SIZE - 34} class="corner">● key</text>
    <text x="2" y={SIZE - 10} class="corner key" data-testid="lab-ring-key">{shortKey}</text>
  {/if}

  {#each cuts as { a, b, both } (`${a.x} ${a.y} ${b.x} ${b.y}`)}
    <line x1={a.x} y1={a.y} x2={b.x} y2={b.y} class="cut" class:oneway={!both} />
  {/each}

  {#if !session.playing}
    <text x={isAlone ? 466 : SIZE - 2} y={isAlone ? 444 : SIZE - 10} class="corner paused" data-testid="lab-paused">
      Paused
    </text>
  {/if}
  {#if drawing.pointer}
    {@const { words, at } = drawing.pointer}
    {@const y = isAlone ? 200 : MIDDLE}
    {@const to = at
      ? places.get(session.idOf(at)!)
      : pointAt(((partition ?? 0) + 0.5) / (lists.length || 1), TOKENS_INNER)}
    {#if to}<line x1={MIDDLE} y1={y} x2={to.x} y2={to.y} class="needle" />{/if}
    <RingTag kind="note" {words} x={MIDDLE} {y} />
  {/if}

  {#each shown.length > TAGGED_MAX ? [] : drawn as { flight, at } (flight.id)}
    {@const from = places.get(flight.from)!}
    <line x1={from.x} y1={from.y} x2={at.x} y2={at.y} class="trail" />
  {/each}

  <!-- A patch in the node's colour ties its labels to it. -->
  {#each [...tagBoxes].filter(([, { height }]) => height > 0) as [id, { x, y, width, height }] (id)}
    {@const node = places.get(id)!}
    <g class="patch" color={NODE_COLOURS[session.markOf(id)]}>
      <line x1={node.x} y1={node.y} x2={x} y2={y} />
      <rect x={x - width / 2 - 3} y={y - height / 2 - 2} width={width + 6} height={height + 4} rx="9" />
    </g>
  {/each}

  {#each shown as node (node.id)}
    {@const place = places.get(node.id)!}
    {@const role = roleOf(node.id)}
    <g
      id="ring-node-{node.name}"
      role="button"
      tabindex="0"
      aria-label={describe(node)}
      aria-pressed={session.node === node.name}
      class="node {node.state}"
      class:chosen={session.node === node.name}
      data-node={node.name}
      data-state={node.state}
      data-group={groupOf.get(node.id)}
      aria-keyshortcuts="x"
      aria-haspopup="dialog"
      class:drags={canCut}
      class:dragged={drag?.moved === true && drag.node === node.id}
      transform="translate({place.x} {place.y})"
      onclick={(event) => choose(event, node)}
      onkeydown={(event) => onkeydown(event, node)}
      onpointerdown={(event) => onpointerdown(event, node)}
      {onpointermove}
      onpointerup={(event) => onpointerup(event, node)}
      {onpointercancel}
    >
      {#if shown.length <= TOUCHED_MAX}<path d="M0 0h0.01" class="touch" />{/if}
      <circle r={radius + 5} class="halo" />
      {#if node.isLight}
        {@const side = radius * 1.6}
        <rect x={-side / 2} y={-side / 2} width={side} height={side} rx="4" class="body light" />
      {:else if node.isServer}
        <path
          d="M0 {-radius}L{radius} 0L0 {radius}L{-radius} 0Z"
          fill="url(#lab-{session.markOf(node.id)})"
          class="body server"
        />
      {:else}
        <circle r={radius} fill="url(#lab-{session.markOf(node.id)})" class="body" />
      {/if}
      {#if node.state === "down"}
        <path d="M{-radius} {-radius}L{radius} {radius}M{radius} {-radius}L{-radius} {radius}" class="cross" />
      {:else if node.state === "frozen"}
        <circle r={radius + 1} class="ice" />
      {/if}
      {#if !node.isLight}<circle r={radius * 0.62} class="plate" />{/if}
      <text class="name" dy="0.35em" font-size={radius * Math.min(0.9, 2.2 / node.name.length)}>
        {nodeLabel(node.name)}
      </text>
      {#if role !== undefined && role.number <= 9 && shown.length <= 30}
        <g transform="translate({radius * 0.8} {-radius * 0.8})" class="badge {role.word}">
          <circle r="15" />
          <text dy="0.35em">{role.number}</text>
        </g>
      {/if}
    </g>
  {/each}

  {#each tags as [id, all] (id)}
    {@const { x, y } = tagBoxes.get(id) ?? places.get(id)!}
    <!-- The shelf has room beside a node, but not below it. -->
    {@const starts = !tagBoxes.has(id)}
    {@const top = Math.max(y - (TAG_STEP / 2) * (all.length - 1), starts ? SHELF_TOP + 44 : 0)}
    <g aria-hidden="true" data-tags={session.nameOf(id)}>
      {#each all as { kind, words }, i (i)}<RingTag
          {kind}
          {words}
          x={starts ? x + radius + 10 : x}
          y={top + TAG_STEP * i}
          {starts}
        />{/each}
    </g>
  {/each}

  {#each drawn as { flight, family, at } (flight.id)}
    <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
    <path
      d={FAMILIES[family].outline}
      transform="translate({at.x.toFixed(1)} {at.y.toFixed(1)}) scale({scale})"
      class="flight {flight.fate}"
      class:answer={flight.role === "reply"}
      class:ours={session.request !== undefined && flight.request === session.request}
      data-family={family}
      class:picked={session.flight === flight.id}
      data-flight={flight.id}
      onclick={() => (session.flight = flight.id)}
    >
      <title>{flight.label}</title>
    </path>
  {/each}
</svg>

<style>
  svg {
    display: block;
    width: 100%;
    max-height: var(--ring);
    user-select: none;
    touch-action: manipulation;
  }
  .corner {
    fill: var(--soft);
    font: 22px var(--sans);
  }
  .key {
    fill: var(--ink);
    font-weight: 600;
  }
  .paused {
    text-anchor: end;
  }
  .walk {
    stroke: var(--soft);
    stroke-width: 1.5;
    stroke-dasharray: 2 6;
    stroke-linecap: round;
  }
  .patch {
    fill: currentColor;
    opacity: 0.35;
  }
  .patch line {
    stroke: currentColor;
    stroke-width: 26;
  }
  .trail {
    stroke: var(--act);
    stroke-width: 6;
    opacity: 0.25;
  }
  .needle {
    stroke: var(--ink);
    stroke-width: 3;
  }
  .cut {
    stroke: var(--fault);
    stroke-width: 2;
    stroke-dasharray: 8 6;
    opacity: 0.65;
  }
  .cut.oneway {
    stroke-dasharray: 2 5;
  }
  .node {
    cursor: pointer;
    outline: none;
  }
  /* Touching a node drags the node instead of scrolling. Child elements need the rule too; it is not inherited. */
  .node.drags,
  .node.drags :global(*) {
    touch-action: none;
  }
  .node.dragged {
    cursor: grabbing;
    opacity: 0.85;
  }
  .island rect {
    fill: none;
    stroke: var(--line);
    stroke-width: 1.5;
    stroke-dasharray: 6 6;
  }
  .island.full rect {
    fill: var(--fault-paper);
    stroke: var(--fault);
  }
  .island.over rect {
    stroke: var(--act);
    stroke-width: 4;
  }
  .island text {
    fill: var(--soft);
    text-anchor: middle;
    font: 600 20px var(--sans);
  }
  .island.full text {
    fill: var(--fault);
  }
  /* 44 px on the screen at every scale of the drawing. */
  .touch {
    fill: none;
    stroke: transparent;
    stroke-width: 44px;
    stroke-linecap: round;
    vector-effect: non-scaling-stroke;
    pointer-events: stroke;
  }
  .halo {
    fill: var(--card);
    stroke: transparent;
    stroke-width: 3;
  }
  .node.chosen .halo {
    stroke: var(--act);
  }
  .node:focus-visible .halo {
    stroke: var(--act);
    stroke-width: 6;
  }
  .body {
    stroke: var(--card);
    stroke-width: 1;
  }
  .plate {
    fill: var(--card);
  }
  .light {
    fill: var(--card);
    stroke: var(--soft);
    stroke-width: 4;
  }
  .name,
  .badge text {
    fill: var(--ink);
    text-anchor: middle;
    font-family: var(--sans);
    font-weight: 700;
  }
  .node.down .body,
  .node.frozen .body {
    opacity: 0.35;
  }
  .cross {
    stroke: var(--fault);
    stroke-width: 4;
    stroke-linecap: round;
  }
  .ice {
    fill: none;
    stroke: var(--heed);
    stroke-width: 4;
    stroke-dasharray: 5 4;
  }
  .badge circle {
    fill: var(--ink);
  }
  .badge text {
    fill: var(--card);
    font-size: 20px;
  }
  .badge.fallback circle {
    fill: var(--card);
    stroke: var(--soft);
    stroke-width: 1.5;
  }
  .badge.fallback text {
    fill: var(--soft);
  }
  .flight {
    fill: var(--soft);
    stroke: var(--card);
    stroke-width: 1.2;
    cursor: pointer;
  }
  .flight.answer {
    fill: var(--card);
    stroke: var(--soft);
    stroke-width: 2;
  }
  .flight.ours {
    fill: var(--act);
    stroke: var(--card);
  }
  .flight.ours.answer {
    fill: var(--card);
    stroke: var(--act);
    stroke-width: 2.5;
  }
  .flight.held,
  .flight[data-family="hint"] {
    fill: var(--heed);
  }
  .flight.picked {
    stroke: var(--ink);
    stroke-width: 3;
  }
</style>
