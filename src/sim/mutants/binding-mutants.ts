/** Bugs in Yjs and presence. With `--mutant`, the workload "edits" shows what its judge makes of them. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (name: string, title: string) =>
  ({ caughtBy: ["test"], test: { file: `client/bindings/${name}.test.ts`, title } }) as const;

export const bindingMutants = mutantsIn<Mutant>({
  "client/bindings/yjs/provider.ts": {
    "provider-ignores-edits-after-closing": {
      trap: 'An editor says "Saved." after a sign-out in another tab, while nothing stores the typing.',
      bug: "A provider stops listening to its document when its store closes.",
      ...by("yjs/unsaved", "are counted and reported, and flush() rejects"),
      find: '() => this.#stop("abandoned")',
      replace: "this.destroy",
    },
  },
  "client/bindings/presence/room.ts": {
    "hidden-page-waits-for-its-timer": {
      trap: "A guest in a background tab leaves and rejoins the room every minute.",
      bug: "Only the timer lets a page answer another probe of a guest.",
      ...by("presence/room", "hidden guests stay listed"),
      find: "if (now - this.#tickedAt > TICK_MS) this.#tick();",
    },
  },
  "client/bindings/yjs/shared-awareness.ts": {
    "replaced-provider-keeps-its-clock": {
      trap: "A user whose editor was remounted has a frozen cursor, and then vanishes.",
      bug: "The entries of a new awareness are compared with the clock of the old one.",
      ...by("yjs/awareness", "shows its own cursor"),
      find: "if (isRestarted) meta.set(",
      replace: "if (false) meta.set(",
    },
  },
  "client/store/buckets/shown-state.ts": {
    "own-tabs-complete-a-list": {
      trap: "A browser with two tabs finds a document empty, and inserts its initial text again.",
      bug: "A list is complete when the tabs of an offline browser have replied.",
      ...by("yjs/first-link", "have lost their keeping server"),
      find: "const { missesDevices } = device.contact.links;",
      replace: "const missesDevices = false;",
    },
  },
});
