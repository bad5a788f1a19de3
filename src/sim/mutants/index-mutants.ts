/**
 * Deliberate bugs in indexes, pages, batches, drops and the serving of DynamoDB's requests. Each names the scenario or
 * seed that catches it.
 */

import { type Mutant, mutantsIn } from "./mutants.ts";

const WRONG_PAGE = "A page of an index differs from its table.";
const SURVIVES = "Data of a dropped table appears in its successor.";
const EARLY = "An item is deleted although it has not expired.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;
const bySeed = (tableSeed: number, ...caughtBy: Mutant["caughtBy"]) => ({ caughtBy, tableSeed });

export const indexMutants = mutantsIn<Mutant>({
  "core/tables/rows/row-index.ts": {
    "stale-index-entry": {
      trap: WRONG_PAGE,
      bug: "An item that moves within an index also stays at its old position.",
      ...bySeed(17, "pages"),
      find: "before !== undefined && before !== position",
      replace: "before !== undefined && position === undefined",
    },
    "index-keeps-the-old-item": {
      trap: WRONG_PAGE,
      bug: "An index ignores a write that does not change the item's position.",
      ...bySeed(6, "pages"),
      find: "this.#entries.set([position, row]);",
      replace: "if (before !== position) this.#entries.set([position, row]);",
    },
    "ties-replace-each-other": {
      trap: WRONG_PAGE,
      bug: "An item's position in an index does not include its own key.",
      ...by("index-follows-its-items"),
      find: "${address.slice(this.definition.prefix.length)}",
    },
  },
  "core/tables/rows/rows.ts": {
    "index-not-rebuilt": {
      trap: WRONG_PAGE,
      bug: "A replica keeps using an index after another one has taken its name.",
      ...by("index-replaced"),
      find: "this.#indexes.delete(redefined);",
    },
    "half-built-index-read": {
      trap: WRONG_PAGE,
      bug: "A read is answered after the first slice of its index has been built.",
      ...by("index-built-in-slices"),
      find: "if (index.isComplete) return index;",
      replace: "if (index.size >= 0) return index;",
    },
    "index-misses-deletes": {
      trap: SURVIVES,
      bug: "Deletes are not applied to indexes.",
      ...bySeed(15, "pages"),
      find: "if (this.#indexes.size > 0)",
      replace: "if (this.#indexes.size > 0 && row[1] !== null)",
    },
  },
  "core/tables/plain/pages.ts": {
    "page-repeats-its-cursor": {
      trap: "An item appears on two pages.",
      bug: "A page starts at its cursor instead of after it.",
      ...bySeed(6, "pages"),
      find: "if (after !== undefined && position === prefix + after) continue;",
    },
    "cursor-past-the-page": {
      trap: "An item appears on no page.",
      bug: "The cursor is the position of the first item that did not fit.",
      ...by("index-follows-its-items"),
      find: "reached.slice(prefix.length)",
      replace: "position.slice(prefix.length)",
    },
    "upper-bound-excluded": {
      trap: WRONG_PAGE,
      bug: "The upper bound of an index query sorts before the items that equal it.",
      ...bySeed(3, "pages"),
      find: "`${indexPart(to)}\\0${END}`",
      replace: "indexPart(to)",
    },
    "cursor-of-a-replaced-index": {
      trap: "A query silently skips items.",
      bug: "A cursor names its index, but not that index's key.",
      ...by("index-replaced"),
      find: "[table, name, index.partition, index.sort]",
      replace: "[table, name]",
    },
  },
  "core/tables/plain/batch.ts": {
    "batch-stops-at-a-refusal": {
      trap: "Writes of a batch are reported as written, but are not.",
      bug: "A batch is evaluated as a transaction.",
      ...by("batch-retried"),
      find: "wall, true)",
      replace: "wall, false)",
    },
  },
  "core/tables/plain/drop.ts": {
    "drop-leaves-the-indexes": {
      trap: SURVIVES,
      bug: "A drop does not delete the definitions of the table's indexes.",
      ...by("drop-outlives-its-leader"),
      find: "[typesAddress(table), indexesAddress(table)]",
      replace: "[typesAddress(table)]",
    },
    "marker-deleted-first": {
      trap: SURVIVES,
      bug: "A drop deletes its marker before the items, so the next leader does not finish it.",
      ...by("drop-outlives-its-leader"),
      find: "remains.push(marker);",
      replace: "remains.unshift(marker);",
    },
  },
  "core/tables/serving/change-feeds.ts": {
    "changes-outlive-a-drop": {
      trap: "A change stream mixes a table with its successor.",
      bug: "A cursor from before a drop stays valid.",
      ...bySeed(6, "changes"),
      find: "for (const table of dropped) this.#begin(table, index);",
    },
  },
  "core/tables/serving/sweeper.ts": {
    "drop-ends-after-a-slice": {
      trap: "A table can be neither used nor created again.",
      bug: "The leader deletes only the first slice of a dropped table's rows.",
      ...by("crash-between-pages"),
      find: "remains.length >= SLICE_ROWS",
      replace: "false",
    },
    "unfinished-drop": {
      trap: "A table can be neither used nor created again.",
      bug: "A new leader does not look for drops that its predecessor left unfinished.",
      ...by("drop-outlives-its-leader"),
      find: "#mayHaveDropped = true;",
      replace: "#mayHaveDropped = false;",
    },
    "drop-misses-uncommitted-items": {
      trap: SURVIVES,
      bug: "A drop deletes only the items that are committed.",
      ...by("drop-beside-a-write"),
      find: "this.#delete(remains);",
      replace: "this.#delete(remains.filter((address) => this.#replica.log.rows.get(address) !== undefined));",
    },
    "extended-item-expires": {
      trap: EARLY,
      bug: "Expiry ignores an uncommitted write that extends the item's time to live.",
      ...by("typed-expiry-beside-a-write"),
      find: "[address, settingsAddress(parseAddress(address).table)]",
      replace: "[settingsAddress(parseAddress(address).table)]",
    },
    "expires-after-disabling": {
      trap: EARLY,
      bug: "Expiry ignores an uncommitted write that disables the table's time to live.",
      ...by("typed-expiry-beside-a-write"),
      find: "[address, settingsAddress(parseAddress(address).table)]",
      replace: "[address]",
    },
    "typed-expiry-by-one-clock": {
      trap: EARLY,
      bug: "Typed items expire by the leader's own clock.",
      ...by("typed-time-to-live"),
      find: "log.rows, clock()",
      replace: "log.rows, host.wall",
    },
  },
  "core/dynamodb/catalog/time-to-live.ts": {
    "expires-minutes-early": {
      trap: EARLY,
      bug: "The expiry times are compared in units of 1,000 seconds.",
      caughtBy: ["test"],
      test: { file: "core/dynamodb/catalog/catalog.test.ts", title: "an item expires at its time in seconds" },
      find: "String(Math.floor(ms))",
      replace: "String(Math.floor(ms / 1e6))",
    },
  },
  "core/dynamodb/reading/source.ts": {
    "typed-page-repeats-its-cursor": {
      trap: "An item appears on two pages.",
      bug: "A Query in reverse starts at its ExclusiveStartKey instead of before it.",
      ...bySeed(6, "pages"),
      find: "last: justBefore(start)",
      replace: "last: start",
    },
  },
  "core/tables/serving/dynamodb-engine.ts": {
    "reply-not-logged": {
      trap: "A caller does not learn the result of its write.",
      bug: "The log entry of DynamoDB's write has only its rows.",
      ...by("typed-retry-gets-its-reply"),
      find: "[...rows, ...parts]",
      replace: "rows",
    },
  },
  "core/tables/serving/serving.ts": {
    "typed-retry-adds-twice": {
      trap: "A write is applied twice.",
      bug: "The operation id of DynamoDB's write is not checked.",
      ...by("typed-retry-gets-its-reply"),
      find: "if (known === undefined) return",
      replace: "if (known === undefined || isDynamoDbCall(turn.request)) return",
    },
    "engine-awaited-for-ever": {
      trap: "The first request of DynamoDB times out.",
      bug: "The leader sets no timer to see whether the engine has been loaded.",
      ...by("typed-engine-loads-slowly"),
      find: "this.#enginePollAt = host.now + ENGINE_POLL_MS;",
    },
    "expired-item-read": {
      trap: "A read returns an item that the same request has found expired.",
      bug: "A read does not wait until the deletes of expired items are committed.",
      ...by("typed-time-to-live"),
      find: " || (isDynamoDbCall(request) && this.#sweeper.isExpiringTyped)",
    },
  },
  "core/tables/serving/requests.ts": {
    "at-least-ignored": {
      trap: "A caller does not see its own write in an index.",
      bug: "A replica serves an eventual read although it lacks a write that the caller has seen.",
      ...by("typed-read-sees-own-write"),
      find: " || log.commitIndex < request.atLeast",
    },
  },
});
