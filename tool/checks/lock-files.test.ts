/** Checks that the lock files which users install from give npm no reason to warn. */

import { readFileSync } from "node:fs";
import { minVersion, satisfies } from "semver";
import { describe, expect, test } from "vitest";

interface Locked {
  readonly engines?: { readonly node?: string };
  readonly deprecated?: string;
}

describe.each(["package-lock.json", "starter/package-lock.json"])("%s", (path) => {
  const text = readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
  const { packages } = JSON.parse(text) as { packages: Record<string, Locked> };
  const where = (matches: (locked: Locked) => boolean): string[] =>
    Object.keys(packages).filter((name) => matches(packages[name]!));
  const oldest = minVersion(packages[""]!.engines!.node!)!.version;

  test(`every package supports Node ${oldest}`, () => {
    expect(where(({ engines }) => !satisfies(oldest, engines?.node ?? "*"))).toEqual([]);
  });

  test("no package is deprecated", () => {
    expect(where(({ deprecated }) => deprecated !== undefined)).toEqual([]);
  });
});
