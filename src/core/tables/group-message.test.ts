import { expect, test } from "vitest";
import { parseMessage } from "./group-message.ts";

test("the reply of a 0.3.0 node that could not load its code for partitions is read as not-ready", () => {
  const header = { type: "reply", group: 0, era: "", term: 1, incarnation: 1, request: 7 };
  const reply = (failure: object) => ({ ...header, result: { outcome: "failed", failure } });
  const sent = JSON.stringify(reply({ code: "not-ready", lacksCode: true }));
  expect(parseMessage(sent)).toEqual(reply({ code: "not-ready" }));
});
