/** Lessons about the throughput of a partitioned table: a hot partition, a hot key, and what helps with each. */

import { type Rates, tableHeat } from "../model/views/table-heat.ts";
import type { LabAction } from "../model/worlds/actions.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { count } from "../../shared/words.ts";
import { heat, rateWords } from "../subjects/heat.ts";
import { type Lesson, type Move, type Stop, optionsWith, round, wait } from "./lesson.ts";

type Settings = Extract<LabAction, { do: "table-settings" }>;
type Keys = Extract<LabAction, { do: "table-load" }>["keys"];

/** The size limits at which the table's books fill two and four partitions. */
const [HALVES, QUARTERS] = [8_800, 4_400];
const BUSY_WRITES = 8;

const table = (changes: Partial<Settings>): Move => ({
  do: "table-settings",
  node: "a",
  writes: 24,
  mode: "per-partition",
  burstSeconds: 1,
  splitAtBytes: QUARTERS,
  splitAtWrites: undefined,
  ...changes,
});
const load = (perSecond: number, keys: Keys, forMs = 600_000): Move => ({ do: "table-load", perSecond, keys, forMs });
/** There are too many messages to follow one by one, so time runs evenly, at a speed that suits the chart. */
const run = (seconds: number, ...stops: Stop[]): Move => ({
  do: "wait",
  forMs: 1_000 * seconds,
  hopMs: 0,
  speed: 3,
  stops,
});

const partitionsIn = (world: LabWorld) => world.traffic?.partitions ?? [];
const hasSplitInto = (wanted: number) => (world: LabWorld) =>
  partitionsIn(world).filter(({ leaders }) => leaders.length > 0).length >= wanted;
const isThrottling = ({ throttled }: Rates): boolean => throttled > 0;
const busiestIn = (world: LabWorld): number => Math.max(...tableHeat(world, 0).partitions.map(({ sent }) => sent));

/** Chooses the rate that is nearest to the measured one. */
const byRate =
  <Choice extends string>(rates: Record<Choice, number>) =>
  (world: LabWorld) => {
    const { admitted, sent } = tableHeat(world, 0).recent;
    const error = (choice: Choice): number => Math.abs(rates[choice] - admitted);
    const [answer] = (Object.keys(rates) as Choice[]).sort((a, b) => error(a) - error(b));
    return { answer: answer!, seen: `${rateWords(admitted)} of ${rateWords(sent)} writes a second were admitted.` };
  };

const WHEN = { never: "Never", first: "At first", later: "Later on", always: "Always" };

/** Finds when writes were throttled in the latest seconds. */
const byThrottling = (span: number) => (world: LabWorld) => {
  const { seconds, recent } = tableHeat(world, span);
  const [atFirst, atLast] = [seconds.slice(0, 4).some(isThrottling), isThrottling(recent)];
  const [from, to] = [seconds.findIndex(isThrottling), seconds.findLastIndex(isThrottling) + 1];
  if (from < 0) return { answer: "never", seen: "No write was throttled." } as const;
  const seen = atLast
    ? `Throttling began after ${count(from, "second")}.`
    : `Throttling ended after ${count(to, "second")}.`;
  return { answer: atFirst ? (atLast ? "always" : "first") : "later", seen } as const;
};

const shared = {
  options: optionsWith({ latencyMs: { min: 10, max: 20 }, jitterMs: 5 }),
  key: "sales",
  panel: "node",
  without: "ring",
  subject: heat,
} as const;

const hotPartition: Lesson = {
  ...shared,
  id: "hot-partition",
  title: "A hot partition",
  idea:
    "A shop pays for 24 writes a second to its table. Each partition gets an equal share, and throttles (refuses) " +
    "the rest. Ten popular books lie in one partition.",
  takeaway:
    "With fixed shares, a growing table dilutes its throughput. Bursting covers a short rush, a split divides the " +
    "hot keys, and global admission control lets any partition use what the others leave.",
  before: [
    table({ mode: "global", burstSeconds: 300, splitAtBytes: undefined }),
    wait(3_000),
    load(64, "all", 1_000),
    wait(2_000),
    table({ splitAtBytes: HALVES }),
    // The writes that filled the table must have left the chart.
    wait(25_000),
    load(10, "neighbours"),
    wait(6_000),
  ],
  rounds: [
    round({
      question:
        "Two partitions share 24 writes a second, and one gets 10. Both split by size. How many of " +
        "the 10 are admitted?",
      choices: { three: "About 3", six: "About 6", ten: "All 10" },
      action: "We halve the size limit of a partition, as if the table had doubled.",
      moves: [
        table({}),
        run(10, { says: "There are four partitions now, and one has all the popular books.", when: hasSplitInto(4) }),
      ],
      observe: byRate({ three: 3, six: 6, ten: 10 }),
      why:
        "The hot partition’s share fell from 24 ÷ 2 to 24 ÷ 4, while three partitions are idle. This is throughput " +
        "dilution.",
    }),
    round({
      question:
        "With bursting, a partition saves up to 5 seconds of its unused share. The rush pauses, and returns. When is " +
        "it throttled?",
      choices: WHEN,
      action: "We turn on bursting, and pause the writes for 6 seconds.",
      moves: [
        table({ burstSeconds: 5 }),
        load(0, "neighbours"),
        run(6, { says: "The hot partition has saved 5 × 6 = 30 writes. Now the rush returns." }),
        load(10, "neighbours"),
        run(14),
      ],
      observe: byThrottling(13),
      why: "The rush needs 4 writes a second more than the share, which uses up the savings. Bursting only buys time.",
    }),
    round({
      question: "Bursting is off again, but busy partitions may now split. Where does the hot one split?",
      choices: { beside: "Beside the popular books", among: "Among the popular books" },
      action: `A partition now splits after 10 seconds with ${BUSY_WRITES} or more writes a second.`,
      moves: [
        table({ splitAtWrites: BUSY_WRITES }),
        run(16, { says: "The hot partition has split. Watch the throttled writes.", when: hasSplitInto(5) }),
      ],
      observe: (world) => {
        const { partitions, recent } = tableHeat(world, 0);
        const busy = partitions.filter(({ sent }) => sent > 0).length;
        const seen = `They are in ${count(busy, "partition")}, which admit ${rateWords(recent.admitted)} a second.`;
        return { answer: busy > 1 ? "among" : "beside", seen };
      },
      why:
        "The leader samples the requested keys, and splits where the load divides evenly. This is a split for " +
        "consumption. The books now have two shares of 24 ÷ 5.",
    }),
    round({
      question:
        "The rush doubles to 20 writes a second. Then all partitions get one common budget of 24. " +
        "How many are admitted?",
      choices: { five: "About 5", ten: "About 10", twenty: "All 20" },
      action: "We stop further splits, double the load, and then replace the shares with one budget.",
      moves: [
        table({}),
        load(20, "neighbours"),
        run(5, { says: "Two shares are too little for this rush. Now the shares are abolished." }),
        table({ mode: "global" }),
        run(7),
      ],
      observe: byRate({ five: 5, ten: 10, twenty: 20 }),
      why:
        "One budget serves whichever partition is busy, so idle ones waste nothing. This is global admission " +
        "control. In Tabring the leaders draw on the budget; in DynamoDB the request routers do.",
    }),
  ],
  discuss: "With fixed shares and 100 partitions, how much would the shop have to buy for these 10 writes a second?",
  simplified:
    "Sizes and rates are tiny, and clients do not retry. Bursting normally saves 300 seconds, and one second when it " +
    "is off here. The popular books were chosen to have neighbouring hashes. In DynamoDB, the request routers " +
    "draw on the global budget, not the partitions’ leaders.",
  section: "4 of the DynamoDB paper (2022)",
  file: "src/core/tables/capacity/token-buckets.ts",
};

const hotKey: Lesson = {
  ...shared,
  id: "hot-key",
  title: "A hot key: the bestseller",
  idea:
    "Every sale of a bestseller writes the same key. The table has enough capacity, but one leader has to handle all " +
    "the writes.",
  takeaway:
    "No split helps one hot key: the application has to spread it over several keys. On-demand capacity follows the " +
    "load, but may throttle a jump to more than twice the previous peak.",
  before: [table({ mode: "global" }), wait(3_000), load(10, "one"), wait(6_000)],
  rounds: [
    round({
      question:
        `Partitions split at ${BUSY_WRITES} writes a second. This one gets 10, all for one key. How often will it ` +
        "split?",
      choices: { never: "Never", once: "Once", often: "Repeatedly" },
      action: "We allow splits for consumption. The leader examines its load every 10 seconds.",
      moves: [table({ mode: "global", splitAtWrites: BUSY_WRITES }), run(14)],
      observe: (world) => {
        const { length } = partitionsIn(world);
        const answer = length === 1 ? "never" : length === 2 ? "once" : "often";
        return { answer, seen: `The table has ${count(length, "partition")}.` };
      },
      why:
        "One key has one hash. Wherever the range is cut, one side would get all writes, so the " +
        "leader does not try.",
    }),
    round({
      question:
        "The shop now adds a suffix from #0 to #9 to the key. How many writes a second does the busiest partition " +
        "get in the end?",
      choices: { one: "About 1", five: "About 5", ten: "All 10" },
      action: "Each sale now writes one of ten keys.",
      moves: [
        load(10, "suffixed"),
        run(15, {
          says: "Ten keys have ten hashes, so the leader has found a point to split at.",
          when: hasSplitInto(2),
        }),
      ],
      observe: (world) => {
        const busiest = Math.round(busiestIn(world));
        const seen = `The busiest of ${count(partitionsIn(world).length, "partition")} gets ${busiest} a second.`;
        return { answer: busiest < 3 ? "one" : busiest < 8 ? "five" : "ten", seen };
      },
      why:
        `Two leaders share the work, and each stays below ${BUSY_WRITES}. This is write sharding. ` +
        "Its price is that a reader has to fetch all ten keys.",
    }),
    round({
      question:
        "An on-demand table allows twice its previous peak, which is 10 writes a second. Sales jump to 30. When are " +
        "they throttled?",
      choices: WHEN,
      action: "We stop further splits, switch to on-demand capacity, and triple the load.",
      moves: [table({ mode: "on-demand", writes: 20 }), load(30, "suffixed"), run(17)],
      observe: byThrottling(16),
      why: "The table admitted 20 writes a second at once. That became its new peak, so the limit then doubled.",
    }),
  ],
  discuss: "Which data cannot be spread over ten keys like this? Think of the last ticket.",
  simplified:
    "DynamoDB also limits each partition, so it throttles a very hot key. In Tabring, only the leader’s speed limits " +
    "it. Here the first on-demand rate is set to 20, and a new peak counts after 5 seconds instead of 30 minutes.",
  section: "4.4 and 4.5 of the DynamoDB paper (2022)",
  file: "src/core/tables/partitions/split-point.ts",
};

export const lessons: readonly Lesson[] = [hotPartition, hotKey];
