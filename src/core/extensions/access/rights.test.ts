import { expect, test } from "vitest";
import { rightsError } from "./access-errors.ts";
import { type AccessAction, Rights } from "./rights.ts";
import { type Role, roleFault } from "./role.ts";

const person = "a".repeat(20);
const rightsOf = (definition: Role, scopes = ["red", "*"]) => new Rights({ person, role: "pupil", scopes, definition });

test.each<[Role, AccessAction, allowed: string[], refused: string[]]>([
  [{ read: ["p/ada"] }, "read", ["p/ada"], ["p/adam", "p/ada/", "p/ada/x", "p"]],
  [{ read: ["p/ada"] }, "write", [], ["p/ada"]],
  [{ write: ["p/{self}"] }, "read", [`p/${person}`], [`p/${person}0`, "p/{self}"]],
  [{ write: ["a/*/{self}"] }, "write", [`a/1/${person}`], [`a/1/2/${person}`, `a/${person}`]],
  [{ write: ["t/{scope}/"] }, "write", ["t/red/x", "t/red/x/y", "t/*/x"], ["t/red", "t/reddish/x", "t/blue/x"]],
  [{ read: ["t/{scope}/", "p/*"] }, "list", ["t/red/", "t/red/x"], ["t/red", "t/", "p/", "p/x", ""]],
  [{ read: ["/"] }, "read", ["a", "a/b"], ["$canary/x", '$yjs/"a"/1']],
  [{ read: ["/", "*/"] }, "list", ["a/"], ["", "$", "$yjs/"]],
  [{ channels: { listen: ["/"], send: ["roll"] } }, "send", ["roll"], ["class", "roll/x"]],
  [{ channels: { listen: ["/"] } }, "listen", ["class"], ["$yjs/a", "$presence/a"]],
  [{ tables: { read: ["books"], write: ["o/{self}"] } }, "read-table", ["books", "books/a/b", `o/${person}`], ["o"]],
  [{ tables: { read: ["books"], write: ["o/*"] } }, "write-table", ["o/1"], ["books/1", "o", "oo/1"]],
  [{ documents: { read: ["d/a"] } }, "list", ['$yjs/"d/a"/'], ['$yjs/"d/a', '$yjs/"d/ab"/', '$yjs/"\\x"/']],
  [{ documents: { read: ["a"], write: ["b"] } }, "write", ['$yjs/"b"/1'], ['$yjs/"a"/1', "b"]],
  [{ documents: { read: ["a"], write: ["b"] } }, "send", ["$yjs/b", "$presence/$yjs/a"], ["$yjs/a", "$presence/a"]],
  [{ presence: [""] }, "send", ["$presence/"], ["$presence/hall", ""]],
  [{ presence: ["/"] }, "send", ["$presence/hall"], ["hall", "$presence/$yjs/a"]],
])("the role %j may %s %j, but not %j", (role, action, allowed, refused) => {
  expect([...allowed, ...refused].filter((target) => rightsOf(role).can(action, target))).toEqual(allowed);
});

test("a refusal names the role, the key and what is allowed", () => {
  const error = rightsError(rightsOf({ write: ["p/{self}", "t/{scope}/"] }, ["red"]), "write", "class/now");
  expect(error).toMatchObject({ name: "AccessError", role: "pupil", allowed: [`p/${person}`, "t/red/"] });
  expect(error.message).toMatch(/"pupil" may not write the key "class\/now".*"t\/red\/"/);
});

test.each([
  [{ raed: ["a"] }, "`role.raed` is unknown"],
  [{ read: "a" }, "`role.read` is unknown or has the wrong type"],
  [{ channels: ["a"] }, "`role.channels.0` is unknown"],
  [{ write: ["p/[object Window]"] }, "without a dollar sign"],
  [{ write: ["p/user-{self}"] }, "whole segment"],
  [{ write: ["p/**"] }, "whole segment"],
  [{ read: ["/p"] }, "empty segment"],
  [{ read: ["$yjs/"] }, "reserved"],
  [{ limits: { links: 0 } }, "links (1 to 64)"],
  [null, "`role` is unknown or has the wrong type"],
])("the role %j is rejected with an explanation", (role, fault) => {
  expect(roleFault("pupil", role)).toContain(fault);
});
