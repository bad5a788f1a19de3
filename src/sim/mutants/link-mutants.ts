/** Deliberate bugs in rings that are too large for links between all members. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string, ...invariants: Mutant["caughtBy"]): Pick<Mutant, "caughtBy" | "scenario"> => ({
  caughtBy: [...invariants, "scenario"],
  scenario,
});

export const linkMutants = mutantsIn<Mutant>({
  "core/node.ts": {
    "unlinked-is-down": {
      trap: "Puts go to stand-ins although all owners run, and running members are removed.",
      bug: "A member without a link counts as unreachable.",
      ...by("beyond-the-link-limit"),
      find: " || this.#parts.overlay.epochOf(peer) > 0",
    },
  },
  "core/extensions/overlay/overlay.ts": {
    "lost-neighbourhood-unnoticed": {
      trap: "Requests wait for members that ended long ago.",
      bug: "Only a link that breaks leads to a report of absence.",
      ...by("most-neighbours-end"),
      find: "if (silentMs >= REPORT_AFTER_MS) liveness.report(node);\n      else ",
    },
    "departed-keep-their-links": {
      trap: "Removed nodes take the last link slots, and wait forever for the member that they lock out.",
      bug: "A small ring never closes a link to a departed member.",
      ...by("removed-nodes-fill-the-links"),
      find: "if (!this.#isLarge) this.#spare.shedDeparted(this.#members);",
    },
  },
  "core/extensions/overlay/liveness.ts": {
    "absence-never-refuted": {
      trap: "A member stays down for the others after a restart or a healed partition.",
      bug: "A member ignores reports of its own absence.",
      ...by("most-neighbours-end"),
      find: "if (isNewer(entry, this.#own)) this.#refute(entry);",
    },
    "report-never-believed": {
      trap: "A closed member is up for all but its neighbours.",
      bug: "A report that is not refuted has no effect.",
      ...by("beyond-the-link-limit"),
      find: "if (row.epoch > 0 && now - at >= REFUTE_MS) this.#lose(row);",
    },
  },
  "core/extensions/overlay/router.ts": {
    "routed-to-an-earlier-start": {
      trap: "A restarted member takes an answer to an old request for the answer to a new one.",
      bug: "The receiver of a routed message does not compare its epoch.",
      ...by("routed-across-a-restart", "links"),
      find: "epoch === liveness.own.epoch && ",
    },
  },
  "core/extensions/overlay/spare-links.ts": {
    "full-node-evicts-nothing": {
      trap: "A newcomer gets no link.",
      bug: "Spare links are never closed.",
      ...by("beyond-the-link-limit", "links"),
      find: "if (!isIdle && !mustYield) continue;",
      replace: "continue;",
    },
  },
  "core/extensions/tombstones/reaping.ts": {
    "reaps-while-routing": {
      trap: "A routed message brings a deleted value back.",
      bug: "A round of reaping begins although messages pass through other members.",
      ...by("ring-shrinks-to-the-link-limit", "links"),
      find: 'if (this.#env.isRouting === true) return this.#stop(this.#env.self, "too-large");',
    },
  },
});
