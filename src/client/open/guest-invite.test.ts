import { describe, expect, expectTypeOf, test } from "vitest";
import type { Invite, OpenStoreOptions, StoreStatus } from "../api.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { issueGrant } from "../../host/wire/grant.ts";
import { DamagedInviteError, INVITE, inviteLink, parseInvite } from "./invite.ts";
import { openStore } from "./open-store.ts";
import { REFUSED, REPAIRED } from "./testing/invite-variants.ts";

const page = "https://app.test/todo?list=1";
const place = { cluster: "todo", seeds: ["wss://app.test/signal"] };
const [secret, seal] = ["s".repeat(43), "k".repeat(43)];
const grantOf = (role: string, scopes: string[] = []) =>
  issueGrant({ cluster: "todo", secret: new Uint8Array(32) }, { id: "f".repeat(20), role, scopes });
const grant = grantOf("pupil");

describe.each([
  ["a guest link", { ...place, grant }],
  ["a guest link with a sealing key", { ...place, grant: grantOf("reader"), seal }],
  [
    "a guest link with scopes and a server",
    { ...place, grant: grantOf("user", ["a".repeat(64)]), seeds: ["wss://other.test/signal"] },
  ],
])("%s", (_, given) => {
  const { href } = inviteLink(given, page);
  const parsed = { ...given, secret: "", shared: true };

  test("is repaired or rejected after the same changes as a link with a secret", () => {
    expect(inviteLink(parseInvite(href)!, href).href).toBe(href);
    for (const [name, change] of Object.entries(REPAIRED)) expect(parseInvite(change(href)), name).toEqual(parsed);
    for (const [name, [change, reason]] of Object.entries(REFUSED))
      expect(() => parseInvite(change(href)), name).toThrow(reason.replace("secret", "grant"));
  });

  test("survives a line break anywhere in its fields, and is rejected if it is truncated there", () => {
    for (let at = `${page}#cluster=`.length; at < href.length; at++) {
      expect(parseInvite(`${href.slice(0, at)}\n${href.slice(at)}`)).toEqual(parsed);
      expect(() => parseInvite(href.slice(0, at))).toThrow(DamagedInviteError);
    }
  });
});

test("a guest link has no part of the secret or sealing key in the page's address, however that was mangled", () => {
  const { href } = inviteLink({ ...place, secret, seal }, `${page}#/shop?cart=1`);
  const outcomeAt = (address: string): string => {
    try {
      return inviteLink({ ...place, grant }, address).href;
    } catch (error) {
      if (error instanceof InvalidArgumentError) return error.message;
      throw error;
    }
  };
  expect(outcomeAt(href)).toBe(`${page}#/shop?cart=1&cluster=todo&grant=${grant}`);
  for (const [name, change] of Object.entries(REPAIRED)) expect(outcomeAt(change(href)), name).not.toMatch(/s{9}|k{9}/);
  for (let at = page.length; at < href.length; at++)
    expect(outcomeAt(`${href.slice(0, at)} ${href.slice(at)}`)).not.toMatch(/s{9}|k{9}/);
});

test("a link cannot have both a secret and a grant, or a damaged sealing key", () => {
  expect(() => inviteLink({ ...place, secret, grant }, page)).toThrow("either `secret` or `grant`");
  expect(() => parseInvite(`${page}#cluster=todo&secret=${secret}&grant=${grant}`)).toThrow("both");
  expect(() => parseInvite(`${page}#cluster=todo&seal=kkk&grant=${grant}`)).toThrow("sealing key");
});

test("a page's own field named grant is not an invite, and stays in a link with a secret", () => {
  expect(parseInvite(`${page}#grant=1984`)).toBeUndefined();
  const link = inviteLink({ ...place, secret }, `${page}#grant=1984`);
  expect(link.hash).toContain("grant=1984");
  expect(parseInvite(link)).toEqual({ ...place, secret, shared: true });
});

test("a page's own field named seal is not a sealing key, and stays in a link with a secret", () => {
  for (const invite of [
    { ...place, secret },
    { ...place, secret, seal },
  ]) {
    const link = inviteLink(invite, `${page}#seal=wax`);
    expect(link.hash).toContain("seal=wax&");
    expect(parseInvite(link)).toEqual({ ...invite, shared: true });
  }
});

test("a server's invite needs the secret, and loses the sealing key", () => {
  expect(INVITE.own({ ...place, grant }, {})).toBeUndefined();
  expect(INVITE.own({ ...place, secret, seal }, {})).toEqual({ ...place, secret });
});

test.each([
  [{ cluster: "todo", grant: undefined }, "`grant`"],
  [{ cluster: "todo", grant }, "`seeds`"],
  [{ ...place, grant: Promise.resolve(grant) }, "`grant`"],
  [{ ...place, grant, secret }, "without the secret"],
  [{ ...place, grant, light: false }, "is a light client"],
  [{ ...place, grant, found: true }, "cannot create a cluster"],
  [{ ...place, grant, seal: "password" }, "`seal`"],
])("openStore rejects the invalid guest options of case %#", async (options, message) => {
  await expect(openStore(options as never)).rejects.toThrow(message);
});

test("the types that programs without guests rely on are unchanged", () => {
  expectTypeOf<NonNullable<ReturnType<typeof parseInvite>>["secret"]>().toEqualTypeOf<string>();
  expectTypeOf<Invite>().toExtend<OpenStoreOptions>();
  expectTypeOf<Parameters<typeof openStore>[0]["secret"]>().toEqualTypeOf<string>();
  expectTypeOf<StoreStatus["role"]>().toEqualTypeOf<"member" | "light">();
});
