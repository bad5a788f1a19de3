import { describe, expect, test } from "vitest";
import { EPOCHS_PER_INCARNATION } from "../../core/dynamo/membership/epochs.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { AnswerChecker } from "./answer-checker.ts";

const NEXT_START = EPOCHS_PER_INCARNATION + 21;

describe("a reply", () => {
  const node = "n" as NodeId;
  const asker = "asker" as NodeId;
  const started = { kind: "started", at: 0 } as const;
  const send = (to: NodeId, epoch: number, message: Message): Effect => ({
    kind: "send",
    to,
    epoch,
    lane: "foreground",
    message,
  });
  const ping = (epoch: number): Effect => send(node, 0, { kind: "ping", sequence: 1, epoch });
  const question = (request: number): Effect =>
    send(node, 7, { kind: "known-request", request, incarnation: 1, version: 1 });
  const answer = (epoch: number, request: number): Effect =>
    send(asker, epoch, { kind: "known-reply", request, known: true, unopened: [] });

  test("must not reach a node that restarted after sending the request, because request ids are reused", () => {
    const checker = new AnswerChecker({ nameOf: (name) => name, inspect: () => undefined });
    checker.onStep(asker, started, [ping(11), question(1), question(2)]);
    checker.onStep(node, started, [answer(11, 1)]);
    checker.onStep(asker, started, [ping(NEXT_START), question(9)]);
    // Addressed to the old epoch, so no node accepts it.
    checker.onStep(node, started, [answer(11, 2), answer(NEXT_START, 9)]);
    expect(() => checker.onStep(node, started, [answer(NEXT_START, 2)])).toThrow(/late-frame: n answers asker/);
  });

  test("may reach a node whose restored disk repeats an incarnation", () => {
    const checker = new AnswerChecker({ nameOf: (name) => name, inspect: () => undefined });
    checker.onStep(asker, started, [ping(11), question(1)]);
    checker.onStep(asker, started, [ping(21)]);
    expect(() => checker.onStep(node, started, [answer(21, 1)])).not.toThrow();
  });
});
