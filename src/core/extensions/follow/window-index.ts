/** Finds the windows that contain a key, with one lookup per distinct prefix length. Queried on every write. */

import { type KeyWindow, contains } from "./followed.ts";

export class WindowIndex<Window extends KeyWindow> {
  readonly #byLength = new Map<number, Map<string, Set<Window>>>();

  add(window: Window): void {
    const { prefix } = window;
    const byPrefix = this.#byLength.get(prefix.length) ?? new Map<string, Set<Window>>();
    this.#byLength.set(prefix.length, byPrefix.set(prefix, (byPrefix.get(prefix) ?? new Set<Window>()).add(window)));
  }

  delete(window: Window): void {
    const { prefix } = window;
    const byPrefix = this.#byLength.get(prefix.length);
    const windows = byPrefix?.get(prefix);
    windows?.delete(window);
    if (windows?.size === 0) byPrefix?.delete(prefix);
    if (byPrefix?.size === 0) this.#byLength.delete(prefix.length);
  }

  containing(key: string): Window[] {
    const found: Window[] = [];
    for (const [length, byPrefix] of this.#byLength)
      for (const window of byPrefix.get(key.slice(0, length)) ?? []) if (contains(window, key)) found.push(window);
    return found;
  }
}
