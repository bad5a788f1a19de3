/** Lets a test try a sample of its cases on every push, and all of them in the long checks. */

import { inject } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    isFullSize: boolean;
  }
}

/** Returns how many of `count` cases to try: all of them with TABRING_FULL=1, and otherwise a fifth. */
export function sample(count: number): number {
  return inject("isFullSize") ? count : Math.ceil(count / 5);
}

/** Returns the cases to try: the first ones, as many as `sample` says. */
export function sampleOf<Case>(cases: readonly Case[]): Case[] {
  return cases.slice(0, sample(cases.length));
}
