/** A seed of the simulator, as the lab shows it. */

import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { defaultLabOptions, type LabOptions } from "../model/worlds/options.ts";
import { SeedTime } from "../model/time/seed-time.ts";
import type { SeedPlace } from "../../../src/sim/seed-link.ts";

/** Start at this time, so that the first view shows a cluster that is already running. */
const FIRST_LOOK_MS: Millis = 1_000;

export class SeedVisit {
  readonly place: SeedPlace;
  readonly seedTime: SeedTime;
  /** One of the keys that the callers in a seed use. */
  readonly key = "carts/0";

  constructor(place: SeedPlace) {
    this.place = place;
    this.seedTime = new SeedTime(place.seed, place.variant);
    this.seedTime.seek(Math.max(FIRST_LOOK_MS, place.at));
  }

  /** Approximates the seed as run options. The cluster parameters are the part that matters most. */
  get options(): LabOptions {
    const { parameters, seed } = this.seedTime.world;
    return { ...defaultLabOptions, seed, parameters };
  }
}
