/**
 * A scripted conflict. A cart has two books. During a network partition, a laptop adds a third and a phone removes one.
 * Then the partition heals and a client reads the cart.
 *
 * The three values are carts in the shop's encoding, stored as strings so that a lesson can play the story without Yjs.
 * `carts.test.ts` regenerates them and checks that they match.
 */

import { type Move, get, put, wait } from "../lessons/lesson.ts";

/** Dune and Emma. */
export const BOTH_HAVE =
  '[1,"ada",[["dune",1],["emma",1]],[["aaaaaaaaaaaaaaa0",2]],[["dune",[["aaaaaaaaaaaaaaa0",1,1]]],' +
  '["emma",[["aaaaaaaaaaaaaaa0",2,2]]]],"0102aad5aad5aad52a002801056974656d730464756e65017d01' +
  '2801056974656d7304656d6d61017d0100"]';
/** Ulysses was added. */
export const LAPTOP_HAS =
  '[1,"laptop",[["dune",1],["emma",1],["ulysses",1]],[["aaaaaaaaaaaaaaa0",2],["bbbbbbbbbbbbbbb0",1]],' +
  '[["dune",[["aaaaaaaaaaaaaaa0",1,1]]],["emma",[["aaaaaaaaaaaaaaa0",2,2]]],["ulysses",[["bbbbbbbbbbbbbbb0",1,1]]]],' +
  '"0201bbf7eeddbbf72e002801056974656d7307756c7973736573017d0102aad5aad5aad52a002801056974656d730464756e65017d01' +
  '2801056974656d7304656d6d61017d0100"]';
/** Emma was removed. */
export const PHONE_HAS =
  '[1,"phone",[["dune",1]],[["aaaaaaaaaaaaaaa0",2]],[["dune",[["aaaaaaaaaaaaaaa0",1,1]]]],' +
  '"0102aad5aad5aad52a002801056974656d730464756e65017d012101056974656d7304656d6d610101aad5aad5aad52a010101"]';

/** The nodes of the reader, the phone and the laptop, and the two sides of the network partition. */
type Roles = Record<"reader" | "phone" | "laptop", string> & Record<"side" | "other", readonly string[]>;

/** Undefined for fewer than three nodes. */
export function rolesAmong(names: readonly string[]): Roles | undefined {
  const [reader, phone] = names;
  const laptop = names.at(-1);
  if (reader === undefined || phone === undefined || laptop === undefined || names.length < 3) return undefined;
  const side = names.slice(1, 1 + Math.floor((names.length - 1) / 2));
  return { reader, phone, laptop, side, other: names.filter((name) => !side.includes(name)) };
}

/** The moves up to the network partition. Both shoppers have read the cart by then. */
export function storyBegins(names: readonly string[], key: string): readonly Move[] {
  const roles = rolesAmong(names);
  if (roles === undefined) return [];
  const { reader, phone, laptop, side, other } = roles;
  return [
    get(reader, key),
    wait(500),
    put(reader, key, BOTH_HAVE, "seen"),
    wait(500),
    get(phone, key),
    get(laptop, key),
    wait(500),
    { do: "cut", side, other },
    wait(3_000),
  ];
}

/** Both shoppers write, the laptop first. Then the network heals and the reader reads. A lesson pauses `after`. */
export function storyGoesOn(
  names: readonly string[],
  key: string,
  after: (forMs: number, says: string) => Move = wait,
): readonly Move[] {
  const roles = rolesAmong(names);
  if (roles === undefined) return [];
  const { reader, phone, laptop } = roles;
  return [
    put(laptop, key, LAPTOP_HAS, "seen", { w: 1 }),
    after(2_000, "The laptop has added Ulysses. Only its side of the cut knows."),
    put(phone, key, PHONE_HAS, "seen", { w: 1 }),
    after(2_000, "The phone has taken Emma out, on the other side. Now the network heals."),
    { do: "heal" },
    wait(20_000),
    get(reader, key),
    wait(1_000),
  ];
}
