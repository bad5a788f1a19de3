import { expect, test } from "vitest";
import {
  GRANT_LENGTH_MAX,
  datedId,
  issueGrant,
  passOf,
  personOfKey,
  personOfUser,
  readGrant,
  scopesFault,
} from "./grant.ts";
import { filled, guestKey, issuer, sharedGrant, terms } from "./testing/guest-ends.ts";

const [ada, bob] = ["a".repeat(20), "b".repeat(20)];

test("grants and persons keep their format, because links and keys that contain them are stored", () => {
  expect([sharedGrant, personOfKey(guestKey), personOfUser("shop", "u17")]).toMatchInlineSnapshot(`
    [
      "104fDVWT1_tODx6vO2Dbap1aqQEjRWeJq_____8FcHVwaWwBBXRlYW00AH6Fyswn4tF4lyFA3gepDr0",
      "deeeb5431fc5aacaa68c",
      "c28594f32208c031e410",
    ]
  `);
});

test("a shared grant yields the person of the key, and a personal grant that keeps that person with any key", () => {
  const { personalGrant, ...pass } = passOf(issuer, sharedGrant, ada)!;
  expect(pass).toEqual({ person: ada, role: "pupil", scopes: ["team4"], grant: terms.id });
  expect(passOf(issuer, personalGrant!, ada)).toEqual({ ...pass, personalGrant: undefined });
  expect(passOf(issuer, personalGrant!, bob)).toEqual({ ...pass, personalGrant: undefined, issuedAt: 0 });
});

test("a grant is refused by another cluster and after a new secret", () => {
  expect(passOf({ ...issuer, cluster: "other" }, sharedGrant, ada)).toBeUndefined();
  expect(passOf({ ...issuer, secret: filled(9) }, sharedGrant, ada)).toBeUndefined();
});

test("a grant with any one character changed is refused, and a truncated or extended one cannot be read", () => {
  const grant = issueGrant(issuer, { ...terms, person: ada });
  for (let at = 0; at < grant.length; at++) {
    for (const other of "ABCQaw09-_=é ".replace(grant[at]!, ""))
      expect(passOf(issuer, grant.slice(0, at) + other + grant.slice(at + 1), ada)).toBeUndefined();
    expect(readGrant(grant.slice(0, at))).toBeUndefined();
  }
  expect(readGrant(`${grant}AAAA`)).toBeUndefined();
});

test("the largest grant is within the limit, and announces its length", () => {
  const largest = { ...terms, role: "r".repeat(32), scopes: Array<string>(16).fill("🦊".repeat(16)), person: ada };
  const grant = issueGrant(issuer, largest);
  expect(readGrant(grant)).toMatchObject(largest);
  expect(grant.length).toBeLessThanOrEqual(GRANT_LENGTH_MAX);
  expect(Number.parseInt(grant.slice(1, 4), 16)).toBe(grant.length);
});

test.each([["team"], [[""]], [["a/b"]], [[4]], [["\ud800"]], [["é".repeat(33)]], [Array(17).fill("a")], [Array(1)]])(
  "the scopes %j are invalid",
  (scopes) => expect(scopesFault(scopes)).toMatch(/^`scope/),
);

test("a user's person depends on both the cluster and the user", () => {
  const persons = [personOfUser("a", "bc"), personOfUser("ab", "c"), personOfUser("a", "c")];
  expect(new Set(persons).size).toBe(3);
});

test("a dated grant proves its date to the millisecond, and no character of it can be changed", () => {
  const issuedAt = 1_800_000_000_999;
  const grant = issueGrant(issuer, { ...terms, id: datedId(terms.id, issuedAt), person: ada }, issuedAt);
  expect(passOf(issuer, grant, bob)).toMatchObject({ person: ada, issuedAt });
  for (let at = 0; at < grant.length; at++)
    expect(
      passOf(issuer, grant.slice(0, at) + (grant[at] === "A" ? "B" : "A") + grant.slice(at + 1), bob),
    ).toBeUndefined();
});
