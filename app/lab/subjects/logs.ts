/** The Raft logs of a table's voters, each as the voter itself sees it, and their leases in time. */

import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { callsIn } from "../model/views/call-verdicts.ts";
import { type Lease, leaseWords, leasesOf } from "../model/views/lease.ts";
import { node } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Subject, SubjectOf } from "./subject.ts";

interface Log {
  readonly name: string;
  readonly role: string;
  readonly term: number;
  readonly isCutOff: boolean;
  /** The entries from the key's first write on. Those without a value are Raft's own, such as a change of voters. */
  readonly entries: readonly {
    readonly term: number;
    readonly value: string | undefined;
    readonly isCommitted: boolean;
  }[];
  readonly leases: readonly Lease[];
}

export interface LogsSubject extends Subject {
  readonly logs: readonly Log[];
  /** The place among the entries of the latest confirmed write. */
  readonly latest: number;
  /** Where the time axis begins. */
  readonly since: Millis;
}

const ROLES = {
  away: "no replica",
  following: "follower",
  asking: "candidate",
  standing: "candidate",
  waiting: "elected",
  leading: "leader",
};
const ENTRIES_MAX = 7;

export const logsOf =
  (names: readonly string[], since: Millis): SubjectOf =>
  (world, { key }): LogsSubject => {
    const writes = callsIn(world.trace, key).flatMap(({ act, answer }) =>
      answer?.outcome === "written" && answer.report ? [{ ...answer.report, value: act.value }] : [],
    );
    const first = writes[0]?.index ?? 1;
    const logs = names.map((name): Log => {
      const voter = node(world, name);
      const {
        role = "away",
        term = 0,
        terms = [],
        lastIndex = 0,
        committed = 0,
      } = world.viewOf(voter.id)?.tables ?? {};
      const entries = terms.flatMap((ofTerm, i) => {
        const index = lastIndex - terms.length + 1 + i;
        const { value } = writes.find((write) => write.index === index && write.term === ofTerm) ?? {};
        return index < first ? [] : [{ term: ofTerm, value, isCommitted: index <= committed }];
      });
      return {
        name,
        role: ROLES[role],
        term,
        isCutOff: world.cuts.filter(({ from }) => from === voter.id).length === world.nodes.length - 1,
        entries: entries.slice(0, ENTRIES_MAX),
        leases: leasesOf(voter, world).filter(({ until }) => until > since),
      };
    });
    const sentences = logs.map(({ name, role, term, isCutOff, entries }) => {
      const facts = [
        `${role} in term ${term}`,
        isCutOff && "cut off",
        leaseWords(node(world, name), world),
        `log ${entries.map((entry) => entry.value ?? entry.term).join(" ")}`,
      ];
      return `${nodeLabel(name)}: ${facts.filter(Boolean).join(", ")}.`;
    });
    return { of: "Logs", says: sentences.join(" "), logs, latest: (writes.at(-1)?.index ?? first) - first, since };
  };
