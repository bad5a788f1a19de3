/**
 * A student's code for each exercise, outside a homework. Every tab shows the latest code, so that typing in one never
 * replaces what was written in another. In a class, each student of a shared browser has code of their own.
 */

import { SvelteMap } from "svelte/reactivity";
import { KeptMap } from "../../shared/kept-map.ts";
import { ownName } from "../lessons/progress.ts";

const DATABASE = "tabring-exercises";

const kept = new KeptMap<string>(DATABASE, "drafts");
const drafts = new SvelteMap<string, string>();
const otherTabs = new BroadcastChannel(DATABASE);
otherTabs.onmessage = ({ data }: MessageEvent<[string, string]>) => drafts.set(...data);

export const draftsLoaded = kept.all().then((all) => {
  for (const [name, source] of all) if (!drafts.has(name)) drafts.set(name, source);
});

export const draftOf = (exercise: string): string | undefined => drafts.get(ownName(exercise));

export function keepDraft(exercise: string, source: string): void {
  const name = ownName(exercise);
  drafts.set(name, source);
  otherTabs.postMessage([name, source]);
  void kept.keep(name, source);
}
