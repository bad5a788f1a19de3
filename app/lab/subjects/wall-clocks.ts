/** The subject of last write wins: the wall clocks of the nodes that write, and what becomes of each write. */

import { nodeLabel } from "../node-label.ts";
import { holderOf, quorumOf } from "./copies.ts";
import type { Subject, SubjectOf } from "./subject.ts";

interface WallClock {
  readonly id: string;
  readonly letter: string;
  /** The seconds since noon that the clock shows. */
  readonly seconds: number;
  readonly time: string;
  readonly error: string;
  readonly value: string;
  /** Undefined until the value is written. */
  readonly stamp: string | undefined;
  readonly fate: "" | "confirmed" | "confirmed and kept" | "confirmed, but dropped";
}

export interface WallClocks extends Subject {
  readonly clocks: readonly WallClock[];
}

const timeWords = (seconds: number): string => `12:00:${String(Math.floor(seconds + 0.001)).padStart(2, "0")}`;

/** `writes` has the value that is written at each node. It is noon at the first write. */
export function wallClocks(writes: Readonly<Record<string, string>>): SubjectOf {
  return (world, { key }): WallClocks => {
    const puts = world.trace.filter(({ key: of, event }) => of === key && event.what === "asked" && event.write);
    const noon = puts[0]?.at ?? world.now;
    const isSettled = puts.length > 1 && puts.every((put) => quorumOf(world, put).state === "ok");
    const clocks = Object.entries(writes).map(([name, value]): WallClock => {
      const { id, clockSkewMs } = world.nodes.find((node) => node.name === name)!;
      const secondsAt = (at: number): number => (at - noon + clockSkewMs) / 1_000;
      const put = puts.find(({ node }) => node === id);
      const isKept = world.nodes.some((node) => holderOf(node, world, key).value === value);
      const settled = isKept ? "confirmed and kept" : "confirmed, but dropped";
      return {
        id,
        letter: nodeLabel(name),
        seconds: secondsAt(world.now),
        time: timeWords(secondsAt(world.now)),
        error: clockSkewMs === 0 ? "correct" : `${clockSkewMs / 1_000} s fast`,
        value,
        stamp: put && timeWords(secondsAt(put.at)),
        fate: isSettled ? settled : put && quorumOf(world, put).state === "ok" ? "confirmed" : "",
      };
    });
    const says = clocks.map(({ letter, error, value, stamp, fate }) => {
      const write = stamp === undefined ? "" : ` “${value}” has the timestamp ${stamp}${fate && `: ${fate}`}.`;
      return `${letter}’s clock is ${error}.${write}`;
    });
    return { of: "WallClocks", says: says.join(" "), clocks };
  };
}
