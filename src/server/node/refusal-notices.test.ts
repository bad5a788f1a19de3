import { expect, test } from "vitest";
import { ProtocolVersionError } from "../../base/errors.ts";
import type { Store, StoreEvents } from "../../client/api.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { noticeRefusals } from "./refusal-notices.ts";

test("a peer of another protocol is reported once, however often it retries, and other refusals every time", () => {
  let refuse = (_: StoreEvents["refused"]): void => undefined;
  const notices: string[] = [];
  const store = { on: (_: string, listener: typeof refuse) => (refuse = listener) };
  noticeRefusals(store as unknown as Store, (text) => notices.push(text));
  const [a, b] = ["a".repeat(32), "b".repeat(32)] as NodeId[];
  const [older, other] = [new ProtocolVersionError(8, 7, "peer"), new Error("Malformed.")];
  for (const peer of [a, b, a, b]) refuse({ error: older, peer });
  for (const peer of [a, a]) refuse({ error: other, peer });
  expect(notices).toEqual([
    `Refused aaaaaa: ${older.message}`,
    `Refused bbbbbb: ${older.message}`,
    "Refused aaaaaa: Malformed.",
    "Refused aaaaaa: Malformed.",
  ]);
});
