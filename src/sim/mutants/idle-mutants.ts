/** Deliberate bugs in how idle links become quiet, and busy again. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string) => ({ caughtBy: ["scenario"], scenario }) as const;

export const idleMutants = mutantsIn<Mutant>({
  "core/dynamo/membership/idle-pace.ts": {
    "upkeep-keeps-links-busy": {
      trap: "An idle page never lets the radio sleep.",
      bug: "Lease renewals count as activity.",
      ...by("quiet-while-idle"),
      find: '  "follow-renewed",\n',
      replace: "",
    },
    "no-beat": {
      trap: "A page that only watches never notices a dead link, and its leases expire.",
      bug: "Upkeep on a quiet link waits for ever.",
      ...by("quiet-while-idle"),
      find: " || lastAt < this.#beatAt || ",
      replace: " || ",
    },
    "message-leaves-link-quiet": {
      trap: "A node that uses a dead link notices only at its next beat.",
      bug: "Messages do not make a link busy.",
      ...by("quiet-link-dies"),
      find: "if (this.isOn && !UPKEEP.has(kind))",
      replace: "if (!this.isOn && !UPKEEP.has(kind))",
    },
    "suspicion-leaves-links-quiet": {
      trap: "A node whose network has died goes on choosing its other peers as fallbacks.",
      bug: "A suspicion does not make the other links busy.",
      ...by("quiet-link-dies"),
      find: "if (this.isOn) this.#stirredAt = this.#env.now;",
      replace: "",
    },
  },
});
