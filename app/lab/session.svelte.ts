/**
 * The state of one lab session, which shows a simulated run, a simulator seed, a recording of real tabs, or a test's
 * trace. It tracks the current time, the selection, and whether playback is running.
 *
 * `frame` holds the animated state and is replaced on every rendered frame. `scene` holds the rest. It is replaced
 * SCENES_PER_SECOND times a second during playback, and after each step and action. Code that renders from a world must
 * depend on one of the two.
 *
 * If an action is rejected, nothing changes and `refusal` gives the reason.
 */

import type { Millis, NodeId, RequestId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { type LabAction, isRequest } from "./model/worlds/actions.ts";
import { defaultLabOptions, type LabOptions } from "./model/worlds/options.ts";
import type { Calls } from "./model/tables/calls.ts";
import type { RunLink } from "./model/time/run-link.ts";
import { Timeline } from "./model/time/timeline.ts";
import type { LabTime } from "./model/time/lab-time.ts";
import { LabError, isServing, type Flight, type LabNode, type LabWorld } from "./model/worlds/world.ts";
import { nodeMarks } from "../components/node-marks.ts";
import { type Lesson, type Move, setupOf } from "./lessons/lesson.ts";
import type { SeedVisit } from "./seeds/seed-visit.ts";
import type { TabsVisit } from "./tabs/tabs-visit.ts";
import type { TraceVisit } from "./traces/trace-visit.ts";
import type { WireFilter } from "./panels/wire-log.ts";
import { familyOf } from "./bench/message-families.ts";
import type { Drawing } from "./bench/node-tags.ts";
import { nodeLabel, withNodeLabels } from "./node-label.ts";
import { AUTOMATIC, Playback } from "./playback.ts";

export const SCENES_PER_SECOND = 5;
/** Playback speeds, in simulated milliseconds per real millisecond. */
export const SPEEDS = [AUTOMATIC, 0.005, 0.02, 0.05, 0.2, 1, 5] as const;
/** The most real time that one frame covers. A page that was in the background does not catch up. */
const FRAME_MS_MAX: Millis = 250;
/** The time between two frames while nothing moves. */
const IDLE_FRAME_MS: Millis = 100;
/** How often the scene refreshes while a paused recording keeps growing. */
const HELD_SCENES_MS: Millis = 1_000;

export interface Frame {
  readonly now: Millis;
  readonly flights: readonly Flight[];
}

export interface Scene {
  readonly number: number;
  readonly world: LabWorld;
  readonly now: Millis;
  readonly beginsAt: Millis;
  readonly endsAt: Millis;
  readonly nodes: readonly LabNode[];
  readonly cuts: readonly { readonly from: NodeId; readonly to: NodeId }[];
  /** Actions that are still to come, if this moment is in the past. */
  readonly upcoming: number;
}

function lastRequest({ trace }: Pick<LabWorld, "trace">): RequestId | undefined {
  return trace.findLast(({ event }) => event.what === "asked")?.request;
}

export class LabSession {
  /** The real tabs, if the visit shows them. */
  readonly live: TabsVisit | undefined;
  /** The seed of the simulator, if the visit shows one. */
  readonly seeded: SeedVisit | undefined;
  /** The trace of a test, if the visit shows one. */
  readonly traced: TraceVisit | undefined;
  /** The simulated run, if the visit shows one. */
  #run: Timeline | undefined;
  readonly #Calls: typeof Calls | undefined;
  /** A request that was sent to a tab. It is selected as soon as the tab reports it. */
  #awaited: { readonly node: string; readonly key: string; readonly after: RequestId } | undefined;
  readonly playback: Playback = new Playback(this, (act) => this.#do(act));
  readonly reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
  /** Whether playback was paused deliberately, by the user or by a link to a specific time. */
  #held = true;
  /** Whether to keep playing after the moves, because playback was running before them. */
  #playsOn = false;
  #animation: number | undefined;
  #renderedAt = 0;
  #sceneAt = 0;
  frame = $state.raw<Frame>({ now: 0, flights: [] });
  scene = $state.raw<Scene>() as Scene;
  readonly #marks = $derived(nodeMarks(this.scene.nodes.map(({ id }) => id)));
  playing = $state(false);
  speed = $state<number>(AUTOMATIC);
  /** Whether pings and gossip are drawn, too. */
  drawsAll = $state(false);
  /** The filter of the message log, if one was set. */
  wire = $state.raw<WireFilter>();
  node = $state<string | undefined>();
  key = $state("carts/ada");
  request = $state<RequestId | undefined>();
  flight = $state<number | undefined>();
  refusal = $state("");
  /** Whether moves are being performed. */
  performing = $state(false);
  /** The explanation of the stop at which playback is paused. */
  stoppedAt = $state<string>();
  /** Whether the user has acted in this run or changed its time, apart from a lesson's own moves. */
  touched = $state(false);
  drawing = $state.raw<Drawing>({});
  /** Whether the ring of partitions is drawn beside the nodes. A real cluster has too many partitions to read. */
  drawsRing = $state(false);
  /** The node whose view of the ring is shown: the selected node if it is running, otherwise the first running node. */
  readonly seenBy = $derived.by(() => {
    const { nodes, world } = this.scene;
    // A real tab only has a view if it reports to the lab.
    const seeing = nodes.filter(
      (node) => isServing(node) && (world.kind !== "tabs" || world.viewOf(node.id) !== undefined),
    );
    return seeing.find(({ name }) => name === this.node) ?? seeing[0];
  });

  /** With `WithCalls`, the nodes of a run have tables. */
  constructor(
    of: RunLink | TabsVisit | SeedVisit | TraceVisit = { run: { options: defaultLabOptions, acts: [] }, position: 0 },
    WithCalls?: typeof Calls,
  ) {
    this.#Calls = WithCalls;
    if ("run" in of) {
      this.#run = new Timeline(of.run, WithCalls);
      // Unless a link names a key, show that of the latest request or call at this moment, or else of the next one.
      const asked = of.run.acts.flatMap(({ at, act }) => (isRequest(act) || act.do === "call" ? { at, act } : []));
      this.key = (asked.findLast(({ at }) => at <= of.position) ?? asked[0])?.act.key ?? this.key;
      this.#run.seek(of.position);
      this.drawsRing = true;
    } else if ("seedTime" in of) {
      this.seeded = of;
      this.key = of.key;
    } else if ("trace" in of) {
      this.traced = of;
      this.key = of.trace.keys[0] ?? "";
    } else {
      this.live = of;
      this.speed = 1;
      of.listen(
        () => this.#onReports(),
        (refusal) => (this.refusal = withNodeLabels(refusal, this.scene.nodes)),
      );
    }
    this.refresh();
  }

  /** Starts at the beginning of a round, after all moves before it. */
  static forLesson(
    lesson: Pick<Lesson, "options" | "key" | "before" | "rounds"> & Pick<Drawing, "without">,
    roundsDone: number,
    WithCalls?: typeof Calls,
  ): LabSession {
    const session = new LabSession({ run: { options: lesson.options, acts: [] }, position: 0 }, WithCalls);
    session.prepare(lesson, roundsDone);
    // A task that hides the owners is solved by finding them on the ring.
    session.drawsRing = lesson.without === "owners";
    return session;
  }

  /** Plays a new run up to the beginning of a round. */
  prepare(lesson: Pick<Lesson, "key" | "before" | "rounds">, roundsDone: number): void {
    this.#halt();
    this.key = lesson.key;
    const done = lesson.rounds.slice(0, roundsDone).flatMap(({ moves }, i) => [...setupOf(lesson, i), ...moves]);
    this.perform([...done, ...setupOf(lesson, roundsDone)]);
    this.#held = this.touched = false;
  }

  /** The run's options. For real tabs this is an approximation, in which the cluster parameters matter most. */
  get options(): LabOptions {
    return this.#run?.run.options ?? (this.live ?? this.seeded ?? this.traced)?.options ?? defaultLabOptions;
  }

  /** The current run and position, if the session shows a run. */
  get link(): RunLink | undefined {
    return this.#run && { run: this.#run.run, position: this.#run.now };
  }

  /** Equal runs have equal hashes at the same moment. */
  get hash(): string {
    return this.#run?.hash ?? "";
  }

  get time(): LabTime {
    const time = this.#run ?? this.live?.time ?? this.seeded?.seedTime ?? this.traced?.time;
    if (time === undefined) throw new Error("A lab session needs a run, real tabs, a seed or a trace.");
    return time;
  }

  idOf(name: string): NodeId | undefined {
    return this.scene.nodes.find((node) => node.name === name)?.id;
  }

  readonly nameOf = (id: NodeId): string => this.scene.nodes.find((node) => node.id === id)?.name ?? id.slice(0, 6);

  /** The name of a node as it is shown. */
  readonly labelOf = (id: NodeId): string => nodeLabel(this.nameOf(id));

  /** The colour of a node, as an index into `NODE_COLOURS`. A real tab has the same one as in the shop. */
  markOf(id: string): number {
    return this.live?.markOf(id) ?? this.#marks.get(id) ?? 0;
  }

  /** The first name that no node has had. */
  freshName(): string {
    for (let i = 1; ; i++) if (this.idOf(`n${i}`) === undefined) return `n${i}`;
  }

  start(): void {
    if (this.playing) return;
    if (this.traced?.isAtEnd === true) this.time.seek(this.time.beginsAt);
    this.playing = true;
    this.#held = false;
    this.stoppedAt = undefined;
    this.#renderedAt = performance.now();
    this.#animation = requestAnimationFrame((at) => this.#onAnimationFrame(at));
  }

  pause(): void {
    this.#held = true;
    this.#halt();
  }

  #halt(): void {
    this.live?.time.hold();
    this.playing = false;
    if (this.#animation !== undefined) cancelAnimationFrame(this.#animation);
    this.#animation = undefined;
    this.refresh();
  }

  toggle(): void {
    this.touched ||= !this.performing;
    if (this.playing) this.pause();
    else this.start();
  }

  /** Goes to the next event in the trace. */
  step(): void {
    this.pause();
    this.touched = true;
    this.time.stepRecord();
    this.refresh();
  }

  /** Takes back the latest events of the trace, by going to the moment of those before them. */
  stepBack(): void {
    const { world, now, beginsAt } = this.time;
    const latestAt = world.trace.findLast(({ at }) => at <= now)?.at ?? 0;
    this.seek(Math.max(beginsAt, world.trace.findLast(({ at }) => at < latestAt)?.at ?? 0));
  }

  /** Advances simulated time immediately by this many milliseconds. */
  skip(byMs: Millis): void {
    this.touched = true;
    if (this.live !== undefined) this.pause();
    this.time.playTo(this.time.now + byMs);
    this.refresh();
  }

  seek(at: Millis): void {
    this.pause();
    this.touched = true;
    this.time.seek(at);
    this.refresh();
  }

  /**
   * Returns true if the action was performed or sent to a tab. Acting in the past of a run discards everything after
   * that point. Real tabs can only act in the present, so the view jumps there. Playback starts so that the effect is
   * visible, unless the user has paused it.
   */
  act(act: LabAction): boolean {
    this.touched = true;
    if (!this.#do(act)) return false;
    if (!this.#held) this.start();
    this.refresh();
    return true;
  }

  #do(act: LabAction): boolean {
    const before = this.live === undefined ? 0 : (lastRequest(this.live.recording) ?? 0);
    if (!this.#attempt(() => this.time.act(act))) return false;
    if (this.live !== undefined) {
      if (isRequest(act)) this.#awaited = { node: act.node, key: act.key, after: before };
      this.live.time.follow();
      this.start();
      return true;
    }
    if (isRequest(act)) this.request = lastRequest(this.time.world);
    return true;
  }

  /** Replaces this run with a new one. Returns true on success. */
  begin(options: LabOptions): boolean {
    if (this.#run === undefined) return false;
    if (!this.#attempt(() => (this.#run = new Timeline({ options, acts: [] }, this.#Calls)))) return false;
    this.playback.begin([]);
    this.#follow();
    this.touched = true;
    this.request = undefined;
    this.flight = undefined;
    this.wire = undefined;
    this.node = options.nodes[0]?.name;
    this.refresh();
    return true;
  }

  #attempt(change: () => unknown): boolean {
    try {
      change();
      this.refusal = "";
    } catch (error) {
      if (!(error instanceof LabError)) throw error;
      this.refusal = withNodeLabels(error.message, this.scene.nodes);
    }
    return this.refusal === "";
  }

  /** Performs the moves in order, playing through their waits and pausing at their stops. */
  show(moves: readonly Move[]): void {
    this.#begin(moves);
    this.start();
    this.#pass(0);
    this.#follow();
  }

  /** Performs the moves immediately. */
  perform(moves: readonly Move[]): void {
    this.touched = true;
    this.#begin(moves);
    this.finish();
  }

  /** Skips through all remaining waits immediately. */
  finish(): void {
    this.playback.finish();
    this.#follow();
  }

  #begin(moves: readonly Move[]): void {
    if (this.performing) this.finish();
    this.#playsOn = this.playing;
    this.playback.begin(moves);
    this.performing = true;
  }

  /** Pauses if the moves have come to a stop or to their end. */
  #follow(): void {
    const { performing, stoppedAt } = this.playback;
    const haveEnded = this.performing && !performing;
    this.performing = performing;
    this.stoppedAt = stoppedAt;
    if (stoppedAt !== undefined || (haveEnded && !this.#playsOn)) this.#halt();
    else if (haveEnded) this.refresh();
  }

  refresh(): void {
    const { world, now, beginsAt, endsAt, upcoming } = this.time;
    const number = ((this.scene as Scene | undefined)?.number ?? 0) + 1;
    const { nodes, cuts } = world;
    this.scene = { number, world, now, beginsAt, endsAt, nodes, cuts, upcoming: upcoming.length };
    this.node ??= nodes[0]?.name;
    this.#find();
    this.#renderFrame();
  }

  #renderFrame(): void {
    const { now, world } = this.time;
    this.frame = { now, flights: this.live?.flightsShown ?? world.flightsUnderWay };
  }

  /** Handles new reports from the tabs. A paused recording keeps its position; only its end time grows. */
  #onReports(): void {
    if (this.playing) return;
    const at = performance.now();
    if (at - this.#sceneAt < HELD_SCENES_MS) return;
    this.#sceneAt = at;
    this.refresh();
  }

  /** Selects the request that was sent to a tab. At a slow pace, it is played from its beginning. */
  #find(): void {
    if (this.#awaited === undefined || this.live === undefined) return;
    const { node, key, after } = this.#awaited;
    const id = this.idOf(node);
    const { trace } = this.live.recording;
    for (let i = trace.length - 1; i >= 0; i--) {
      const record = trace[i]!;
      // Late reports of earlier requests may come in between.
      if (record.event.what !== "asked") continue;
      if (record.request !== undefined && record.request <= after) return;
      if (record.node !== id || record.key !== key) continue;
      this.request = record.request;
      this.#awaited = undefined;
      if (this.playing && this.speed < 1) this.live.time.seek(record.at);
      return;
    }
  }

  /** At a slow speed, the recording plays on from its current position. At normal speed, it shows the present. */
  #pass(realMs: Millis): void {
    const { live, playback, speed } = this;
    // With reduced motion, playback jumps from stop to stop.
    if (live === undefined) playback.pass(playback.performing && this.reducedMotion.matches ? Infinity : realMs, speed);
    else if (speed < 1) live.time.playTo(live.time.now + realMs * speed);
    else live.time.follow();
  }

  #onAnimationFrame(at: number): void {
    this.#animation = requestAnimationFrame((next) => this.#onAnimationFrame(next));
    const moves = this.performing || this.speed !== AUTOMATIC || this.frame.flights.some((each) => this.draws(each));
    if (!moves && at - this.#renderedAt < IDLE_FRAME_MS) return;
    this.#pass(Math.min(FRAME_MS_MAX, Math.max(0, at - this.#renderedAt)));
    this.#renderedAt = at;
    this.#follow();
    if (this.traced?.isAtEnd === true) this.pause();
    else if (at - this.#sceneAt >= 1_000 / SCENES_PER_SECOND) {
      this.#sceneAt = at;
      this.refresh();
    } else this.#renderFrame();
  }

  /** Whether the ring shows this message. At the automatic speed, background work would only flicker. */
  draws(flight: Flight): boolean {
    const isAutomatic = this.speed === AUTOMATIC;
    if (this.drawsAll || (isAutomatic && this.playback.hopMs(flight) > 0)) return true;
    if (isAutomatic && !this.#held) return flight.request !== undefined;
    return !["ping", "gossip"].includes(familyOf(flight.kind, flight.role));
  }
}
