import { describe, expect, test, vi } from "vitest";
import type { Invite } from "../api.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { REFUSED, REPAIRED } from "./testing/invite-variants.ts";
import { DamagedInviteError, inviteLink, parseInvite } from "./invite.ts";

const secret = "s".repeat(43);
const page = "https://app.test/todo?list=1";
const invite = { cluster: "todo", secret, seeds: ["wss://app.test/signal"] };
const fields = `cluster=todo&secret=${secret}`;

describe.each<Partial<Invite>>([
  {},
  { light: true, cache: true },
  { found: true },
  { seeds: ["same-browser"] },
  { seeds: ["wss://app.test/signal", "ws://[::1]:9/signal?a=1&b=2"] },
])("the link of an invite with %j", (more) => {
  const given = { ...invite, ...more };
  const link = inviteLink(given, page);

  test("parses back to the invite, which is entirely in the fragment", () => {
    expect(parseInvite(link)).toEqual({ ...given, shared: true });
    expect(link.href.split("#")[0]).toBe(page);
  });

  test("is rejected if it is truncated anywhere after the name of its first field", () => {
    for (let end = `${page}#cluster=`.length; end < link.href.length; end++)
      expect(() => parseInvite(link.href.slice(0, end))).toThrow(DamagedInviteError);
  });
});

test.each([invite.seeds, ["wss://other.test/school/signal"]])(
  "a mangled link to %s is either fully repaired or rejected with a reason",
  (seed) => {
    const given = { ...invite, seeds: [seed], light: true, cache: true };
    const { href } = inviteLink(given, page);
    for (const [name, change] of Object.entries(REPAIRED))
      expect(parseInvite(change(href)), name).toEqual({ ...given, shared: true });
    for (const [name, [change, reason]] of Object.entries(REFUSED))
      expect(() => parseInvite(change(href)), name).toThrow(reason);
  },
);

test.each(["", "#", "#top", "#/lists?open=1", "#subcluster=1", "&cluster=west"])("%j is not an invite", (rest) => {
  expect(parseInvite(page + rest)).toBeUndefined();
});

test.each([
  `${page}#secret=${secret}`,
  `${page}#${fields}&cluster=other`,
  `${page}#${fields}&seeds=app.test`,
  `${page}#${fields}&seeds=ws://app.test&same-browser`,
  `${page}#cluster=todo%26seeds=${encodeURIComponent("ws://app.test/?a=1&b=2")}%26secret=${secret}`,
  `file:///index.html#${fields}`,
])("%s is refused without showing the secret", (link) => {
  expect(() => parseInvite(link)).toThrow(/^The invite link is damaged: [a-z' ]{1,50}\. Nothing was opened\./);
});

test("a link keeps the page's route and fields, replaces an earlier invite, and leaves the given URL alone", () => {
  const before = new URL(`${page}#/shop?cart=a%20b&cluster=old&secret=old&light`);
  const link = inviteLink(invite, before);
  expect(link.hash).toBe(`#/shop?cart=a%20b&${fields}`);
  expect(parseInvite(link)).toMatchObject(invite);
  expect(before.hash).toContain("cluster=old");
});

test("a link that is made at localhost for a phone leads the phone to the same server", () => {
  const link = inviteLink({ ...invite, seeds: ["ws://localhost:8787/signal"] }, "http://laptop.test:8787/");
  expect(parseInvite(link)?.seeds).toEqual(["ws://laptop.test:8787/signal"]);
});

test("on plain http every invite opens a light client, which cannot create a cluster", () => {
  vi.stubGlobal("isSecureContext", false);
  expect(parseInvite(`${page}#${fields}&found`)).toEqual({ ...invite, shared: true, light: true, cache: true });
});

test("invalid arguments throw InvalidArgumentError", () => {
  expect(() => parseInvite(undefined as never)).toThrow(InvalidArgumentError);
  expect(() => inviteLink(undefined as never, page)).toThrow(InvalidArgumentError);
  expect(() => inviteLink({ secret, seeds: [] } as never, page)).toThrow(InvalidArgumentError);
  expect(() => inviteLink(invite, "/todo")).toThrow("must be an absolute URL");
});
