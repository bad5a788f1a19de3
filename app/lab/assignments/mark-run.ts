/**
 * Marks a run as a solution of a hands-on task. `markRun` replays a run that nobody vouches for. `judgeRun` applies the
 * same rules to a run whose world is already at hand.
 *
 * Limits, which keep a replay short and its whole trace in memory: ACTS_MAX actions and RUN_MINUTES_MAX of simulated
 * time. Actions after the run's position have not happened and are ignored.
 */

import { Calls } from "../model/tables/calls.ts";
import { type RunLink, encodeRun } from "../model/time/run-link.ts";
import { type DoneAct, type Run, Timeline } from "../model/time/timeline.ts";
import type { LabAction } from "../model/worlds/actions.ts";
import { LabError, type LabWorld } from "../model/worlds/world.ts";
import type { Posed, Progress } from "./assignment.ts";

const ACTS_MAX = 150;
const RUN_MINUTES_MAX = 5;

const MEMBERSHIP = "Adding, removing or moving nodes is not allowed in this task.";
/** The actions that change the cluster which the task is about, or that make a replay slow. */
const FORBIDDEN: Partial<Record<LabAction["do"], string>> = {
  join: MEMBERSHIP,
  leave: MEMBERSHIP,
  remove: MEMBERSHIP,
  move: MEMBERSHIP,
  bucket: "Changing the settings of a bucket is not allowed in this task.",
  load: "The load generator is not allowed in this task.",
  call: "Calls from the “Side by side” panel are not allowed in this task.",
};
const TOO_LONG = `A run may have at most ${ACTS_MAX} actions and ${RUN_MINUTES_MAX} minutes of simulated time.`;

export function markRun(posed: Posed, link: RunLink): Progress {
  try {
    return judgeRun(posed, link, () => {
      // Unlike a plain replay, `act` throws if the world refuses an action, as it would have in the student's lab.
      const timeline = new Timeline({ options: posed.options, acts: [] }, Calls);
      for (const { at, act } of actsOf(link)) {
        timeline.playTo(at);
        timeline.act(act);
      }
      timeline.playTo(link.position);
      return timeline.world;
    });
  } catch (error) {
    if (!(error instanceof LabError)) throw error;
    return rejected("It contains an action that is impossible in this cluster.");
  }
}

/** `worldOf` returns the world at the run's position. It is called only if the run keeps to the rules. */
export function judgeRun(posed: Posed, link: RunLink, worldOf: () => LabWorld): Progress {
  const { task } = posed;
  if (task.by !== "doing") return rejected("This task is answered by choosing.");
  const acts = actsOf(link);
  if (acts.length > ACTS_MAX || !(link.position <= RUN_MINUTES_MAX * 60_000)) return rejected(TOO_LONG);

  const setup = setupOf(posed);
  const own = acts.slice(setup.run.acts.length);
  if (!isSame({ options: link.run.options, acts: [] }, { options: posed.options, acts: [] }))
    return rejected("It uses a different cluster from the one in the task.");
  const isSetUp = isSame({ options: posed.options, acts: acts.slice(0, setup.run.acts.length) }, setup.run);
  if (!isSetUp || link.position < setup.position || own.some(({ at }) => at < setup.position))
    return rejected("It changes or skips the task's setup.");
  for (const { act } of own) {
    const isAllowed = act.do === "call" && task.allowsCalls === true;
    const reason = (isAllowed ? undefined : FORBIDDEN[act.do]) ?? task.forbids?.(act);
    if (reason !== undefined) return rejected(reason);
  }

  const world = worldOf();
  return (world.trace[0]?.number ?? 1) > 1 ? rejected(TOO_LONG) : task.judge(world, acts);
}

function rejected(reason: string): Progress {
  return {
    done: false,
    isRejected: true,
    summary: `This run does not count. ${reason}`,
    hint: "Press “Start again” for a fresh cluster.",
  };
}

function actsOf({ run, position }: RunLink): readonly DoneAct[] {
  return run.acts.filter(({ at }) => at <= position);
}

/** The run as it is when the student takes over. */
function setupOf({ options, before }: Posed): RunLink {
  const acts: DoneAct[] = [];
  let position = 0;
  for (const move of before) {
    if (move.do === "wait") position += move.forMs;
    else acts.push({ at: position, act: move });
  }
  return { run: { options, acts }, position };
}

/** Compares the encodings, because a run has exactly one, whatever the order of its fields. */
function isSame(a: Run, b: Run): boolean {
  return encodeRun({ run: a, position: 0 }) === encodeRun({ run: b, position: 0 });
}
