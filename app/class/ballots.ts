/**
 * Which of a student's votes count. A page that is cut off does not learn of a reveal, and its student can read the
 * answer on the projector. So the teacher's page records the votes that it has at each reveal, and only those count.
 */

import * as v from "valibot";
import { jsonOf } from "../state/records.ts";
import { type Pupil, firstVotes, lastVote } from "./pupil.ts";

const choices = v.pipe(v.array(v.string()), v.readonly());
const ballotSchema = v.object({
  /** Undefined if an earlier release has recorded only the last of several answers. */
  first: v.optional(choices),
  firstStamp: v.number(),
  last: choices,
});

const closedSchema = v.object({
  /** A sequence number, as in the class state. */
  n: v.number(),
  group: v.string(),
  task: v.string(),
  /** The revealed rounds, each with its ballots by student. */
  rounds: v.array(v.object({ round: v.number(), ballots: v.array(v.tuple([v.string(), ballotSchema])) })),
});

/** One student's votes in one round. */
export type Ballot = v.InferOutput<typeof ballotSchema>;
/** The rounds of one task that the teacher has revealed to one group. */
export type ClosedRounds = v.InferOutput<typeof closedSchema>;

export const closedCodec = jsonOf("list of closed rounds", closedSchema);

export interface Voter extends Pupil {
  /** The closed rounds of the student's group, by task. */
  readonly closed?: ReadonlyMap<string, ClosedRounds> | undefined;
}

/** Undefined if the student has no vote that counts in this round. */
export function ballotOf(voter: Voter, task: string, round: number): Ballot | undefined {
  const closed = voter.closed?.get(task)?.rounds.find((each) => each.round === round);
  if (closed !== undefined) return closed.ballots.find(([id]) => id === voter.id)?.[1];
  const given = voter.answers.find((each) => each.task === task);
  const last = lastVote(given, round);
  if (given === undefined || last === undefined) return undefined;
  const first = firstVotes(given)[round];
  return { first: first?.answer, firstStamp: first?.stamp ?? given.stamp, last };
}

/** Closes a round with these students' ballots. A round that is closed already keeps its ballots. */
export function withClosed(before: ClosedRounds, round: number, voters: readonly Voter[]): ClosedRounds {
  if (before.rounds.some((each) => each.round === round)) return before;
  const ballots = voters.flatMap((voter): [string, Ballot][] => {
    const ballot = ballotOf(voter, before.task, round);
    return ballot === undefined ? [] : [[voter.id, ballot]];
  });
  return { ...before, rounds: [...before.rounds, { round, ballots }] };
}

/** The rounds of a task in which the student's last vote has arrived after the reveal. */
export function lateRounds(voter: Voter, task: string): number[] {
  const given = voter.answers.find((each) => each.task === task);
  const rounds = voter.closed?.get(task)?.rounds.map(({ round }) => round) ?? [];
  return rounds.filter((round) => lastVote(given, round)?.join() !== ballotOf(voter, task, round)?.last.join());
}
