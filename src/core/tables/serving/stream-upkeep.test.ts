import { expect, test } from "vitest";
import type { Log } from "../raft/log.ts";
import { TYPED } from "../rows/address.ts";
import { STREAM_MARK } from "../rows/stream-rows.ts";
import { renewedMark } from "./stream-upkeep.ts";

/** A stored log whose term 1 has a mark, and whose term 2 has none but writes `address`. Term 3 is the leader's. */
function logWriting(address: string): Log {
  return {
    rows: new Map([[STREAM_MARK, [STREAM_MARK, "0", 2, 0]]]),
    history: { starts: [1, 3, 5].map((index, i) => [index, i + 1, 0]) },
    last: { index: 5 },
    entry: (index: number) => ({ rows: index === 4 ? [[address, "{}", index, 0]] : [] }),
  } as unknown as Log;
}

test("a term without a mark breaks the streams if it has changed typed items, and otherwise does not", () => {
  expect(renewedMark(logWriting(`${TYPED}orders`))).toEqual([STREAM_MARK, "6", 6, 0]);
  expect(renewedMark(logWriting("plain"))).toEqual([STREAM_MARK, "0", 6, 0]);
});
