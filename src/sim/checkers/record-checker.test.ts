import { describe, expect, test } from "vitest";
import { crc32 } from "../../base/crc32.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { verifiedContext } from "../../core/extensions/access/claims.ts";
import { guestId, operationPrefix } from "../../core/dynamo/protocol/person.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { type Clock, type DvvSet, type Sibling, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import { withWitnesses } from "../../core/dynamo/replica/witnesses.ts";
import type { Actor, Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { RecordChecker } from "./record-checker.ts";
import { History } from "../clients/client-history.ts";
import { violationOf } from "../testing/calm-cluster.ts";

const key = "carts/ada" as Key;
const node = "n" as NodeId;
const A = "a" as Actor;
const B = "b" as Actor;
const dot = (actor: Actor, counter: number) => ({ actor, counter });

/** Puts "one", then "two" without having seen it, then "three" having seen "one". */
function story() {
  const history = new History();
  const put = (name: string, context: DvvSet["clock"], seen: DvvSet | undefined) =>
    history.put(key, {
      operation: name as OperationId,
      value: utf8Encode(name),
      context,
      seen: seen === undefined ? undefined : history.of(key).seenIn(seen),
    });
  const sibling = (name: string, ...dots: Sibling["dots"]): Sibling => {
    const value = utf8Encode(name);
    return { dots, operation: name as OperationId, at: 0, value, checksum: crc32(value) };
  };
  const one: DvvSet = { clock: [dot(A, 1)], siblings: [sibling("one", dot(A, 1))] };
  put("one", [], undefined);
  put("two", [], undefined);
  put("three", one.clock, one);
  const checker = new RecordChecker({ nameOf: (name) => name }, history);
  const violation = (...sets: DvvSet[]): string | undefined =>
    violationOf(() => {
      for (const set of sets) checker.check(key, set, node, "stores");
    });
  return { history, sibling, one, violation };
}

describe("the record checker", () => {
  test("accepts concurrent siblings, and a put that replaces what it had seen", () => {
    const { sibling, one, violation } = story();
    const both: DvvSet = {
      clock: [dot(A, 1), dot(B, 1)],
      siblings: [sibling("one", dot(A, 1)), sibling("two", dot(B, 1))],
    };
    const after: DvvSet = {
      clock: [dot(A, 2), dot(B, 1)],
      siblings: [sibling("three", dot(A, 2)), sibling("two", dot(B, 1))],
    };
    expect(violation(one, both, after)).toBeUndefined();
  });

  test("accepts one sibling with the two dots of a retry", () => {
    const { sibling, violation } = story();
    expect(
      violation({ clock: [dot(A, 1), dot(B, 1)], siblings: [sibling("one", dot(A, 1), dot(B, 1))] }),
    ).toBeUndefined();
  });

  test("finds a version that is missing although no other put had seen it", () => {
    const { sibling, one, violation } = story();
    const both: DvvSet = {
      clock: [dot(A, 1), dot(B, 1)],
      siblings: [sibling("one", dot(A, 1)), sibling("two", dot(B, 1))],
    };
    expect(violation(one, both, { clock: [dot(A, 2), dot(B, 1)], siblings: [sibling("three", dot(A, 2))] })).toBe(
      "no-vanishing",
    );
  });

  test("finds one dot for two puts", () => {
    const { sibling, one, violation } = story();
    expect(violation(one, { clock: [dot(A, 1)], siblings: [sibling("two", dot(A, 1))] })).toBe("unique-dots");
  });

  test("finds values that no client put, changed values, and dots that no node minted", () => {
    const { sibling, violation } = story();
    expect(violation({ clock: [dot(A, 1)], siblings: [sibling("four", dot(A, 1))] })).toBe("no-fabrication");
    const changed = { ...sibling("one", dot(A, 1)), value: utf8Encode("eno") };
    expect(violation({ clock: [dot(A, 1)], siblings: [changed] })).toBe("no-fabrication");
    const damaged = { ...sibling("one", dot(A, 1)), checksum: 1 };
    expect(violation({ clock: [dot(A, 1)], siblings: [damaged] })).toBe("no-fabrication");
    expect(violation({ clock: [dot(A, 3)], siblings: [sibling("one", dot(A, 1))] })).toBe("no-fabrication");
  });

  test("finds a put that appears twice, and a sibling that another one had replaced", () => {
    const { sibling, one, violation } = story();
    const twice = [sibling("one", dot(A, 1)), sibling("one", dot(B, 1))];
    expect(violation({ clock: [dot(A, 1), dot(B, 1)], siblings: twice })).toBe("no-fabrication");
    const zombie = [sibling("one", dot(A, 1)), sibling("three", dot(A, 2))];
    expect(violation(one, { clock: [dot(A, 2)], siblings: zombie })).toBe("no-fabrication");
  });
});

describe("a witness in a clock", () => {
  const [ann, ben] = ["9f7f8e00112233445566", "ff221dd4db667bb22271"];
  const own = dot(`${guestId(ann, "0001")}${"0".repeat(16)}` as Actor, 1);
  const witness = withWitnesses([], [dot(A, 1)], ann);

  /** Ann has read "one", and writes `value` through a member that lacks "one". */
  function guestStory(value: Uint8Array | null = null) {
    const told = story();
    const { history, one, violation } = told;
    expect(violation(one)).toBeUndefined();
    const operation = operationPrefix(ann).padEnd(32, "0") as OperationId;
    const write = { operation, value, context: one.clock, actor: own.actor };
    history.put(key, { ...write, context: [], claimed: one.clock, seen: history.of(key).seenIn(one) });
    const recordWith = (entries: Clock): DvvSet => ({
      clock: joinClocks(entries, [own]),
      siblings: [{ dots: [own], operation, at: 0, value, checksum: value === null ? 0 : crc32(value) }],
    });
    return { ...told, write, recordWith };
  }

  test("is accepted after a guest's delete, and after the put that replaces the delete", () => {
    const { history, sibling, violation, write, recordWith } = guestStory();
    const verified = verifiedContext(write as ClientWrite, []);
    expect(verified).toEqual(witness);
    const deleted = recordWith(verified);
    const later = sibling("later", dot(B, 1));
    history.put(key, { ...later, context: deleted.clock, seen: history.of(key).seenIn(deleted) });
    expect(violation(deleted, { clock: joinClocks(deleted.clock, later.dots), siblings: [later] })).toBeUndefined();
  });

  test.each([
    ["stands for an actor that the delete had not seen", withWitnesses([], [dot(B, 1)], ann)],
    ["has a higher counter than the delete had seen", withWitnesses([], [dot(A, 2)], ann)],
    ["belongs to another person", withWitnesses([], [dot(A, 1)], ben)],
  ])("is a fabrication if it %s", (_, entries) => {
    const { violation, recordWith } = guestStory();
    expect(violation(recordWith(entries))).toBe("no-fabrication");
  });

  test("is a fabrication if the guest's write was not a delete", () => {
    const { violation, recordWith } = guestStory(utf8Encode("tea"));
    expect(violation(recordWith([]))).toBeUndefined();
    expect(violation(recordWith(witness))).toBe("no-fabrication");
  });

  test("is a fabrication in a record that the delete has not reached", () => {
    const { violation, one } = guestStory();
    expect(violation({ ...one, clock: joinClocks(one.clock, witness) })).toBe("no-fabrication");
  });

  test("does not excuse another entry that no node minted", () => {
    const { violation, recordWith } = guestStory();
    expect(violation(recordWith(joinClocks(witness, [dot(B, 1)])))).toBe("no-fabrication");
  });
});

test("a reader has seen everything that the returned siblings had seen", () => {
  const { history, sibling } = story();
  const after: DvvSet = { clock: [dot(A, 2)], siblings: [sibling("three", dot(A, 2))] };
  const own = history.of(key);
  const seen = own.seenIn(after);
  expect([0, 1, 2].map((index) => seen.has(index))).toEqual([true, false, true]);
  expect(own.shows(after, own.operations[0]!)).toBe(true);
  expect(own.shows(after, own.operations[1]!)).toBe(false);
});
