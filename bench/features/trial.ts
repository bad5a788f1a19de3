/** What every kind of case has in common: its surroundings, and what it reports. */

import type { Scope } from "../scope.ts";
import type { Tabs } from "../tabs.ts";

export interface Rig {
  /** Closes when the trial has ended, or has exceeded its time. */
  readonly scope: Scope;
  /** The folder of the checkout whose package is measured. */
  readonly checkout: string;
  /** The browser that all trials share. It has no tab when a trial starts. */
  readonly tabs: Tabs;
  readonly isProfiled: boolean;
}

export interface Sample {
  readonly ms: number;
  /** What the pages' heaps have grown by, or a process's resident memory at its end. */
  readonly bytes: number;
}

/** Runs one job at one size. Rejects if the result is wrong. */
export type Trial = (rig: Rig, size: number) => Promise<Sample>;
