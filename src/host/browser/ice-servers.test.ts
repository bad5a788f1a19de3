import { expect, test, vi } from "vitest";
import { LeapingClock } from "../driver/leaping-clock.ts";
import { IceConnections, type IceOptions } from "./ice-servers.ts";
import type { RtcConnection, RtcHandlers } from "./rtc-connection.ts";

const [one, two] = [[{ urls: "stun:one.test" }], [{ urls: "turn:two.test", username: "a", credential: "b" }]];
const offer = { type: "offer", sdp: "x" } as const;

function world(own: IceOptions["own"]) {
  const clock = new LeapingClock();
  const story: unknown[] = [];
  const note = (what?: unknown): void => void story.push(what);
  const ice = new IceConnections({
    own,
    clock,
    failed: ({ name }) => note(name),
    make: (_initiator, _handlers, list) => {
      note(list);
      return { signal: note, send: note, close: note, destroy: note, bufferedBytes: 0 };
    },
  });
  return { clock, story, ice, connect: (meetsServer = true) => ice.connect(false, {} as RtcHandlers, meetsServer) };
}

test.each([[one], [[]]])("the page's list %j wins over the server's", (own) => {
  const { story, ice, connect } = world(own);
  ice.handedOut(two);
  connect();
  expect(story).toEqual([own]);
});

test("a connection waits for the server's list, then receives the signals that arrived early", () => {
  const { story, ice, connect, clock } = world(undefined);
  connect(false);
  connect().signal(offer);
  connect().close();
  ice.handedOut(two);
  ice.handedOut([]);
  connect();
  expect(story).toEqual([[], two, offer, two]);
  expect(clock.pending).toBe(0);
});

test("a function is called per connection; if it fails, hangs or returns bad data, the last list is used", async () => {
  const ask = vi.fn<() => Promise<unknown>>(() => new Promise(() => {}));
  ask.mockResolvedValueOnce(one).mockResolvedValueOnce(two).mockRejectedValueOnce(new Error("offline"));
  ask.mockResolvedValueOnce([{ urls: "turn:no-password.test" }]);
  const { story, connect, clock } = world(ask);
  for (let i = 0; i < 5; i++) {
    connect();
    await clock.pass(3_000);
  }
  expect(story).toEqual([one, two, "InvalidArgumentError", two, "InvalidArgumentError", two, two]);
});

test("a refused address is reported once, and stays in the status until the addresses change", () => {
  const errors: Error[] = [];
  const lengths: number[] = [];
  const ice = new IceConnections({
    own: undefined,
    clock: new LeapingClock(),
    failed: (error) => errors.push(error),
    make: (_initiator, handlers, list) => {
      lengths.push(list.length);
      handlers.refused?.("turn:two.test", "SyntaxError");
      return {} as RtcConnection;
    },
  });
  for (const credential of ["b", "c"]) {
    ice.handedOut([{ ...two[0]!, credential }]);
    ice.connect(true, {} as RtcHandlers, false);
  }
  expect(errors).toMatchObject([{ code: "rtc-refused", url: "turn:two.test" }]);
  expect(lengths).toEqual([1, 0]);
  expect(ice.refusal).toContain("turn:two.test (SyntaxError)");
  ice.handedOut(one);
  expect(ice.refusal).toBeUndefined();
});
