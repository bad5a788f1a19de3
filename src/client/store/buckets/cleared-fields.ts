/**
 * Detects that the function of an `update` reads a field that has been cleared since the call, where there is no first
 * result that could be stored. The function runs at the call and later, on the same input. Its results are only
 * compared, so all that can follow is a rejection.
 *
 * Limit: ids and timestamps differ between runs too, and must not cause a rejection. A part of the result therefore
 * counts as cleared only if it has become empty, zero, false or a shorter text, and stays so in RUNS_MAX runs.
 */

const RUNS_MAX = 32;
/** Ends a function that would follow the properties of a placeholder for ever. */
const ACCESSES_MAX = 1_000;

/** The strings, numbers and booleans of a result, by path. */
type Parts = Map<string, unknown>;

/** Returns a function that tells whether `run` has since lost a part of its `first` result. */
export function clearedSince(first: unknown, run: () => unknown): () => boolean {
  const before = partsOf(() => first);
  return () => {
    const now = partsOf(run);
    // A path that is gone may have been a random name, unless nothing or an empty name has taken its place.
    const isGone = now.size < before.size || [...now.keys()].some((path) => path.endsWith("/") && !before.has(path));
    let cleared = [...before].filter(([path, part]) => (now.has(path) ? isLess(now.get(path), part) : isGone));
    for (let runs = 1; runs < RUNS_MAX && cleared.length > 0; runs++) {
      const again = partsOf(run);
      cleared = cleared.filter(([path]) => again.size === now.size && Object.is(again.get(path), now.get(path)));
    }
    return cleared.length > 0;
  };
}

/**
 * Runs a function that needs a value on a placeholder, which acts as an empty array, an empty object or zero, and has
 * every property and method. Returns the result, and what the function has assigned or passed to the placeholder.
 */
export function runOnPlaceholder(change: (value: never) => unknown): unknown[] {
  const outputs: unknown[] = [];
  let accesses = 0;
  const placeholder: unknown = new Proxy(() => undefined, {
    get(_, name) {
      if (++accesses > ACCESSES_MAX) throw new RangeError("The placeholder has no more properties.");
      if (name === Symbol.iterator) return () => [].values();
      if (name === Symbol.toPrimitive) return () => 0;
      return typeof name === "symbol" || name === "then" ? undefined : placeholder;
    },
    set: (_, name, value) => outputs.push(name, value) > 0,
    apply: (_, __, values) => (outputs.push(values), placeholder),
  });
  return [resultOf(() => change(placeholder as never)), outputs];
}

/** Undefined if the function throws. Its run on the real value reports that, and also that it is async. */
export function resultOf(run: () => unknown): unknown {
  try {
    const result = run();
    if (result instanceof Promise) result.catch(() => undefined);
    return result;
  } catch {
    return undefined;
  }
}

function isLess(now: unknown, before: unknown): boolean {
  if (typeof now === "string" && typeof before === "string") return now.length < before.length;
  return !now && Boolean(before);
}

function partsOf(run: () => unknown): Parts {
  const parts = new Map<string, unknown>();
  const visited = new Set<unknown>();
  const visit = (part: unknown, path: string): void => {
    if (typeof part !== "object" || part === null) return void parts.set(path, part);
    if (ArrayBuffer.isView(part) || visited.has(part)) return;
    visited.add(part);
    const entries = Object.entries(part instanceof Set || part instanceof Map ? [...part] : part);
    for (const [name, child] of entries) visit(child, `${path}/${name}`);
  };
  resultOf(() => visit(resultOf(run), ""));
  return parts;
}
