import { expect, test } from "vitest";
import { allHolders } from "../../core/dynamo/membership/member-entries.ts";
import { type ServerFacts, redundancyOf } from "./redundancy.ts";

/** Each letter is a node, "L" a log replica and "t" a tab. A letter is repeated for each of its votes. */
function mayFail(servers: string, faulty: string, ...groups: string[]) {
  const members = servers
    .split("")
    .map((node) =>
      node === "L"
        ? { node, capacity: 0, zone: "seed", isServer: true, holders: new Uint8Array(1) }
        : { node, capacity: 1, zone: `keeper:${node}`, isServer: true, holders: allHolders(1) },
    );
  const [shared, ...partitions] = groups.map((votes) => ({
    needed: Math.floor(votes.length / 2) + 1,
    reached: [...new Set(votes)].map((node) => ({ node, votes: votes.split(node).length - 1 })),
  }));
  const known = {
    view: { members, claims: [{}], parameters: { r: 2, w: 2 } },
    tables: shared && { ...shared, partitions },
  };
  const result = redundancyOf({
    ...(known as unknown as Pick<ServerFacts, "view" | "tables">),
    self: "a",
    faultOf: ({ node }) => (faulty.includes(node) ? "is full" : undefined),
    areLinked: () => true,
  });
  return [result.mayFail, result.buckets, result.tables];
}

test("a server with a fault counts neither as a copy nor as a vote, although it is reachable", () => {
  expect(mayFail("abc", "", "abc")).toEqual([1, 1, 1]);
  expect(mayFail("abc", "c", "abc")).toEqual([0, 0, 0]);
  expect(mayFail("abc", "bc", "abc")).toEqual([-1, -1, -1]);
});

test("the weakest group and its heaviest voter decide for the tables", () => {
  expect(mayFail("abc", "", "abc", "b")).toEqual([0, 1, 0]);
  expect(mayFail("abc", "", "abbc")).toEqual([0, 1, 0]);
  expect(mayFail("abL", "", "abL")[2]).toBe(1);
});

test("the only server may never fail, even if tabs have most votes", () => {
  expect(mayFail("a", "")).toEqual([0, 0, undefined]);
  expect(mayFail("a", "", "aattt")).toEqual([0, 0, 0]);
});
