/**
 * Spread this first in a frequently built object that adds properties to another: `{ ...BLANK, ...message, stamp }`.
 *
 * Node 20 clones the first spread object, and then creates a new hidden class for each added property, on every run.
 * That takes ten times as long, defeats the inline caches of all readers, and leaves garbage that only a full
 * collection frees. An object without a prototype is not cloned.
 */
export const BLANK = Object.create(null) as Record<never, never>;
