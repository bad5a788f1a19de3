/** The example solutions of one exercise. Only tests and `npm run exercises:mutants` read them. */

/** Mutants that pass the check for one reason. */
export interface Survivors {
  /** Why these mutants are right too, or why the checker cannot tell. */
  readonly why: string;
  /** Their names, as `npm run exercises:mutants` prints them. */
  readonly mutants: readonly string[];
}

export interface SolutionSet {
  /** Right solutions by their style. A solution is a function if the task depends on the seed. */
  readonly styles: Readonly<Record<string, string | ((seed: number) => string)>>;
  /** Typical mistakes by name, each with a pattern that the failure must match. */
  readonly wrong: Readonly<Record<string, readonly [source: string, failure: RegExp]>>;
  /** Mistakes that need a long or a rare history, by name. Only the long tests check them. */
  readonly subtle?: Readonly<Record<string, string>>;
  /** By the style that was mutated. */
  readonly survivors: Readonly<Record<string, readonly Survivors[]>>;
}

export function rightSolutions({ styles }: SolutionSet, seed: number): [style: string, source: string][] {
  return Object.entries(styles).map(([style, source]) => [style, typeof source === "string" ? source : source(seed)]);
}

/** Takes pairs of a piece and its replacement. Throws if a piece is missing, since a test would then prove nothing. */
export function edited(source: string, ...pairs: string[]): string {
  const [piece, replacement, ...rest] = pairs;
  if (piece === undefined) return source;
  if (!source.includes(piece)) throw new Error(`The solution does not contain ${piece}`);
  return edited(
    source.replace(piece, () => replacement!),
    ...rest,
  );
}
