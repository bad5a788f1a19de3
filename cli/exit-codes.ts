/** The exit codes of the subcommands. Scripts depend on them, so a code never changes its meaning. */

import { ArchiveError, QuorumError, TabringError } from "../src/base/errors.ts";

export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  conflict: 4,
  unreachable: 5,
  refused: 6,
  incomplete: 7,
  badArchive: 8,
  wrongSolution: 9,
  badExercise: 10,
} as const;

/** Ends a command with a message and an exit code. */
export class CommandFailure extends Error {
  readonly exit: keyof typeof EXIT;
  constructor(exit: keyof typeof EXIT, message: string) {
    super(message);
    this.exit = exit;
  }
}

const BY_CODE: Readonly<Record<string, keyof typeof EXIT>> = {
  "damaged-invite": "usage",
  "invalid-argument": "usage",
  "invalid-context": "usage",
  "invalid-key": "usage",
  "value-too-large": "usage",
  "too-many-siblings": "conflict",
  "nobody-there": "unreachable",
  "not-ready": "unreachable",
  overloaded: "unreachable",
  quorum: "unreachable",
  "timed-out": "unreachable",
  access: "refused",
  "protocol-version": "refused",
  seal: "refused",
  "wrong-secret": "refused",
  "incomplete-gathering": "incomplete",
  "incomplete-list": "incomplete",
};

export function exitOf(error: unknown): keyof typeof EXIT {
  if (error instanceof CommandFailure) return error.exit;
  if (error instanceof ArchiveError) return "badArchive";
  // The nodes did reply, but their disks are full or failing, so waiting for them would not help.
  if (error instanceof QuorumError && error.refused.length > 0) return "failed";
  if (!(error instanceof TabringError)) return "failed";
  return error.name === "SignalingError" ? "refused" : (BY_CODE[error.code] ?? "failed");
}
