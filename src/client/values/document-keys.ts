/** The keys of a document (`pieces.ts`). Restores use them too, so this file must not import Yjs. */

export const prefixOf = (name: string): string => `${JSON.stringify(name)}/`;
export const suffixOf = (generation: number): string => (generation === 0 ? "" : `@${generation}`);
export const generationOf = (key: string): number => Number(/@([1-9]\d{0,14})$/.exec(key)?.[1] ?? 0);

/** Any key proves that its generation has begun, so a partial list that lacks the marker is still read correctly. */
export function latestGeneration(entries: readonly { readonly key: string }[]): number {
  return entries.reduce((latest, { key }) => Math.max(latest, generationOf(key)), 0);
}

/** An empty update, because readers merge the siblings of every key of a document as updates. */
export const MARKER = Uint8Array.of(0, 0);
