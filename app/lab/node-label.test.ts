/** Tests the capitals in texts that come from the simulator. */

import { expect, test } from "vitest";
import { withNodeLabels } from "./node-label.ts";

const NODES = ["a", "b", "c", "k2"].map((name) => ({ name }));

test.each([
  ["cut a b | c k2", "cut A B | C K2"],
  ["a is a light client. Nothing was done.", "A is a light client. Nothing was done."],
  ["a bit of carts/a flips on the disk of a", "a bit of carts/a flips on the disk of A"],
  ['stored carts/b as a hint for a {"a b"@a.1:2} [a.1:2]', 'stored carts/b as a hint for A {"a b"@A.1:2} [A.1:2]'],
  ["by a needed=2/3 answered=a,c", "by A needed=2/3 answered=A,C"],
  ["lost (cut): a > b replica-put", "lost (cut): A > B replica-put"],
  ["use 1 to 12 of a-z, starting with a letter", "use 1 to 12 of a-z, starting with a letter"],
])("only the nodes get capitals in: %s", (text, expected) => {
  expect(withNodeLabels(text, NODES)).toBe(expected);
});
