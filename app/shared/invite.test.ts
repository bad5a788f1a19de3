import { expect, test } from "vitest";
import * as fc from "fast-check";
import { REFUSED, REPAIRED } from "../../src/client/open/testing/invite-variants.ts";
import { fragmentOf, newInvite, parseInvite, projectedPlaceIn, readInvite } from "./invite.ts";

test("an invite survives encoding as a link and pasting with text around it", () => {
  const invite = newInvite();
  expect(parseInvite(fragmentOf(invite))).toEqual(invite);
  const shared = { ...invite, cart: "family" };
  expect(parseInvite(`Join me: http://localhost:8787/${fragmentOf(shared)} !`)).toEqual(shared);
  const light = { ...shared, light: true } as const;
  expect(parseInvite(`http://localhost:8787/${fragmentOf(light)}`)).toEqual(light);
  const near = { ...light, sameBrowser: true } as const;
  expect(parseInvite(`http://localhost:8787/${fragmentOf(near)}`)).toEqual(near);
  for (const role of ["pupil", "teacher"] as const) {
    const inClass = { ...light, class: role };
    expect(parseInvite(`http://localhost:8787/${fragmentOf(inClass)}`)).toEqual(inClass);
  }
  expect(newInvite()).not.toEqual(invite);
});

test("an invite link has all its data in the fragment", () => {
  const url = new URL(`http://localhost/${fragmentOf(newInvite())}`);
  expect(url.search).toBe("");
  expect(url.pathname).toBe("/");
});

test("an incomplete or malformed invite is refused", async () => {
  const { cluster, secret } = newInvite();
  const bad = [
    "",
    "#/shop",
    `#/shop?cluster=${cluster}`,
    `#/shop?cluster=${cluster}&secret=${secret.slice(1)}`,
    `#/shop?cluster=a!b&secret=${secret}`,
    `#/shop?cluster=${"a".repeat(65)}&secret=${secret}`,
    `/shop?cluster=${cluster}&secret=${secret}`,
    `#/shop?cluster=${cluster}&secret=${secret}${" ".repeat(20_000)}`,
    ...["cart=<b>", "cart=", "cart=fam ily", "clas", "classThanks", "light.&class"].map(
      (end) => `#/shop?cluster=${cluster}&secret=${secret}&${end}`,
    ),
  ];
  for (const text of bad) expect(parseInvite(text), text.slice(0, 90)).toBeUndefined();
  await fc.assert(fc.property(fc.string(), (text) => parseInvite(text) === undefined));
});

const page = "http://laptop.test:8787/school/";
const secrets = fc
  .uint8Array({ minLength: 32, maxLength: 32 })
  .map((bytes) => Buffer.from(bytes).toString("base64url"));
const classOf = (secret: string) => ({ cluster: "shop-7b", secret, light: true, class: "pupil" }) as const;
/** The second has the order of fields of the first release. */
const linksOf = (secret: string) => [
  page + fragmentOf(classOf(secret)),
  `${page}#/shop?cluster=shop-7b&secret=${secret}&light&class`,
];
const SECRET = "3D_a-Zk09".repeat(5).slice(0, 42) + "w";

test.each(Object.entries(REPAIRED))("a class link leads to the class after %s", async (_, change) => {
  await fc.assert(
    fc.property(secrets, (secret) => {
      for (const link of linksOf(secret)) expect(readInvite(change(link))).toEqual({ invite: classOf(secret), page });
    }),
    { numRuns: 10, examples: [[SECRET]] },
  );
});

test.each(Object.entries(REFUSED))("a class link is refused with the reason after %s", (_, [change, reason]) => {
  for (const link of linksOf(SECRET))
    expect(readInvite(change(link))).toHaveProperty("fault", expect.stringContaining(reason));
});

test("a class link survives a line break at any place", () => {
  for (const link of linksOf(SECRET))
    for (let at = 0; at <= link.length; at++)
      expect(parseInvite(`${link.slice(0, at)}\n${link.slice(at)}`), link.slice(at)).toEqual(classOf(SECRET));
});

test("a class link that is cut at any place says so", () => {
  const link = page + fragmentOf({ ...classOf(SECRET), cart: "family" });
  for (let end = `${page}#/s`.length; end < link.length; end++)
    expect(readInvite(link.slice(0, end))).toEqual({ fault: "its end is cut off" });
});

test("a guest link is repaired like any other, and says so if it is cut", () => {
  const grant = "1047KoCf4Q7DoKme0lzl2ZoinwEjRWeJq3____8FcHVwaWwAAPcg7BA-hTP_T7tkLbFoMjI";
  for (const purpose of [{ class: "pupil" }, { view: true }] as const) {
    const invite = { cluster: "shop-7b", secret: "", grant, ...purpose };
    const link = page + fragmentOf(invite);
    for (const [name, change] of Object.entries(REPAIRED))
      expect(readInvite(change(link)), name).toEqual({ invite, page });
    for (let end = `${page}#/s`.length; end < link.length; end++)
      expect(readInvite(link.slice(0, end))).toEqual({ fault: "its end is cut off" });
  }
});

test("the address of a projected page names the page, but not the secret", () => {
  const { cluster, secret } = newInvite();
  for (const place of [{ light: false, class: "teacher" }, { light: false }, { light: true }] as const) {
    const fragment = fragmentOf({ cluster, secret, ...place, projected: true });
    expect(fragment).not.toContain(secret);
    expect(projectedPlaceIn(fragment)).toEqual({ cluster, ...place });
  }
});
