/** Checks that `src/core/README.md` documents the whole protocol. */

import { readFileSync } from "node:fs";
import ts from "typescript";
import { expect, test } from "vitest";
import { everyNode, parse } from "./syntax-tree.ts";

const readCore = (path: string): string => readFileSync(new URL(`../../src/core/${path}`, import.meta.url), "utf8");

/** Returns the `kind` of every member of the union type `Message`. */
function messageKinds(text: string): string[] {
  const source = parse("message.ts", text);
  const members = new Set<string>();
  const kinds = new Map<string, string>();
  everyNode(source, (node) => {
    if (ts.isTypeAliasDeclaration(node) && node.name.text === "Message" && ts.isUnionTypeNode(node.type))
      for (const member of node.type.types) members.add(member.getText());
    if (ts.isInterfaceDeclaration(node))
      for (const member of node.members)
        if (ts.isPropertySignature(member) && member.name.getText() === "kind" && member.type !== undefined)
          kinds.set(node.name.text, member.type.getText().replaceAll('"', ""));
  });
  return [...members].map((name) => kinds.get(name) ?? `no kind: ${name}`);
}

function unlisted(names: readonly string[], page: string): string[] {
  return names.filter((name) => !page.includes(`\`${name}\``));
}

test("core/README.md lists every message, event, effect, answer and timer", () => {
  const message =
    `interface A { readonly kind: "replica-put"; } interface B { readonly kind: "ping" } interface C { kind: ` +
    `"x" } type Message = A | B;`;
  expect(unlisted(messageKinds(message), "`ping` and `replica-put-reply`")).toEqual(["replica-put"]);
  expect(unlisted(messageKinds(message), "`ping` and `replica-put`")).toEqual([]);

  const namesIn = (path: string, pattern = /readonly kind: "([a-z-]+)"/g): string[] =>
    [...readCore(path).matchAll(pattern)].map(([, found = ""]) => found);
  const names = {
    messages: messageKinds(readCore("dynamo/protocol/message.ts")),
    events: namesIn("protocol/event.ts"),
    effects: namesIn("dynamo/protocol/effect.ts"),
    answers: [...namesIn("dynamo/protocol/answer.ts"), ...namesIn("protocol/answer.ts")],
    timers: namesIn("dynamo/protocol/timers.ts", /^ {2}\| "([a-z-]+)"/gm),
  };
  for (const [what, all] of Object.entries(names)) {
    expect(all.length, what).toBeGreaterThan(5);
    expect(unlisted(all, readCore("README.md")), what).toEqual([]);
  }
});
