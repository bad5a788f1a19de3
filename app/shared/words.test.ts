import { expect, test } from "vitest";
import { QuorumError, StorageError, RtcRefusedError, WrongSecretError } from "../../src/base/errors.ts";
import { refusalWords } from "../components/status-words.ts";
import { count, errorCode, errorWords, listed, openingWords } from "./words.ts";

test("counts and lists read as people write them", () => {
  expect(count(1, "hint")).toBe("1 hint");
  expect(count(0, "hint")).toBe("0 hints");
  expect(listed([])).toBe("");
  expect(listed(["a"])).toBe("a");
  expect(listed(["a", "b", "c"])).toBe("a, b and c");
});

test("an error text says what is safe, and an unknown error keeps its own text", () => {
  expect(errorWords(new StorageError("quota"))).toContain("Your saved data is safe");
  expect(openingWords(new StorageError("Another tab holds it."))).toBe("Another tab holds it.");
  expect(errorWords(new QuorumError("put", 2, ["a"], ["b"]))).toContain("Only 1 node of 2 confirmed");
  expect(errorWords(new QuorumError("get", 2, [], ["b"]))).toContain("Nothing was changed");
  const owners = new QuorumError("put", 2, ["a", "d"], ["b"], { needed: 2, answered: 1 });
  expect(errorWords(owners)).toContain("Only 1 owner of 2 confirmed");
  const full = new QuorumError("put", 2, [], ["a", "b"], undefined, undefined, {
    coordinator: "a",
    refused: ["a", "b"],
  });
  expect(errorWords(full)).toBe(
    "The disk is full or failing on 2 nodes. " +
      "The change may still take effect; your saved data is safe. Free some space there.",
  );
  expect(errorWords(new QuorumError("get", 1, ["c"], ["a"]))).toBe(
    "No node that stores this data answered. Nothing was changed.",
  );
  expect(errorWords(new TypeError("odd"))).toContain("odd");
  expect(errorCode(new TypeError("odd"))).toBe("unexpected");
});

test("a stranger with a wrong secret and a wrong link of one’s own have different texts", () => {
  const error = new WrongSecretError("…");
  expect(errorWords(error)).not.toBe(refusalWords(error));
  expect(refusalWords(error)).toContain("turned away");
});

test("a refusal by the browser or its disk is not blamed on another tab", () => {
  expect(refusalWords(new RtcRefusedError("stun:one.test", "SyntaxError"))).toContain("stun:one.test");
  expect(refusalWords(new StorageError("…"))).not.toContain("Another tab");
});
