import { expect, test } from "vitest";
import { type Contact, type ContactFacts, SETTLING_MS, contactOf, departureOf } from "./departure.ts";

const STEADY: ContactFacts = {
  ...{ isLight: false, reaches: "other-device", servers: 0, hasPartners: true, lacksLinks: false },
  ...{ desertedMs: 0, linkedMs: SETTLING_MS, steadyMs: SETTLING_MS },
};

test.each<[Partial<ContactFacts>, Contact]>([
  [{ reaches: "nothing" }, "unlinked"],
  [{ reaches: "own-device", hasPartners: false }, "only-device"],
  [{ reaches: "own-device" }, "offline"],
  [{ reaches: "own-device", desertedMs: SETTLING_MS - 1 }, "offline"],
  [{ reaches: "own-device", desertedMs: SETTLING_MS }, "alone"],
  [{ reaches: "own-device", desertedMs: SETTLING_MS, servers: 1 }, "offline"],
  [{ reaches: "own-device", isLight: true, servers: 1 }, "offline"],
  [{ servers: 1, steadyMs: 0 }, "settling"],
  [{ servers: 1 }, "peers"],
  [{ steadyMs: 0, linkedMs: 0 }, "peers"],
  [{ lacksLinks: true, linkedMs: 0 }, "returning"],
  [{ lacksLinks: true }, "peers"],
  [{ isLight: true, lacksLinks: true, linkedMs: 0 }, "peers"],
  [{ isLight: true, servers: 1 }, "relayed"],
  [{ isLight: true, servers: 2 }, "peers"],
  [{ reaches: "server", servers: 1, steadyMs: 0 }, "server"],
])("with %j, the contact is %s", (facts, contact) => {
  expect(contactOf({ ...STEADY, ...facts })).toBe(contact);
});

const KINDS = ["write", "perishable", "guess", "update", "late-update", "stored", "spread"] as const;
const DEPARTURES = `
  unlinked     wait      wait  wait      wait          wait          wait      wait
  only-device  any-node  wait  any-node  any-node      any-node      any-node  wait
  offline      any-node  wait  wait      wait          wait          wait      wait
  alone        any-node  wait  any-node  own-device    own-device    wait      wait
  settling     any-node  wait  any-node  wait          wait          any-node  wait
  returning    any-node  wait  any-node  read-all      wait          any-node  wait
  relayed      any-node  wait  any-node  read-peers    read-peers    any-node  wait
  peers        any-node  wait  any-node  other-device  read-all      any-node  wait
  server       any-node  wait  any-node  other-device  other-device  any-node  any-node`;

test.each(
  DEPARTURES.trim()
    .split("\n")
    .map((line) => line.trim().split(/ +/)),
)("each kind of entry has its route if the contact is %s", (contact, ...departures) => {
  expect(KINDS.map((kind) => departureOf(contact as Contact, kind))).toEqual(departures);
});
