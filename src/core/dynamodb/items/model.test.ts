import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import { type Members, shop, typed } from "../testing/shop.ts";

interface Place {
  table: string;
  id: string;
}

interface Write {
  place: Place;
  kind: "Put" | "Add" | "Remove" | "Delete" | "ConditionCheck";
  amount: number;
  condition: "absent" | "present" | "below" | undefined;
  returnsItem: boolean;
}

/** The action, the request, and the response or error that the model expects. */
type Call = [action: string, request: object, expected: Members];
/** A step applies itself to the model. */
type Step = (model: Model) => Call;

// Few keys and values, so that conditions hold and fail, and keys and tokens repeat.
const place = fc.record({ table: fc.constantFrom("stock", "orders"), id: fc.constantFrom("a", "b", "c") });
const amount = fc.nat(2);
const write = fc.record<Write>({
  place,
  kind: fc.constantFrom("Put", "Add", "Remove", "Delete"),
  amount,
  condition: fc.constantFrom(undefined, undefined, "absent", "present", "below"),
  returnsItem: fc.boolean(),
});
const some = <T>(element: fc.Arbitrary<T>) => fc.array(element, { minLength: 1, maxLength: 3 });
const check = write.map((each): Write => ({ ...each, kind: "ConditionCheck", condition: each.condition ?? "present" }));

const CONDITIONS = { absent: "attribute_not_exists(#k)", present: "attribute_exists(#k)", below: "#k < :limit" };
const keyOf = ({ table, id }: Place) => (table === "stock" ? { id } : { customer: id, at: 1 });
const nameOf = ({ table, id }: Place) => `${table} ${id}`;
const hasDuplicates = (places: Place[]) => new Set(places.map(nameOf)).size < places.length;

/** The write's kind in DynamoDB's terms, and its members. `total` is the key of an index in one of the tables. */
function membersOf({ place: at, kind, amount: total, condition, returnsItem }: Write): [string, Members] {
  const key = keyOf(at);
  const values = { ...(kind === "Add" && { ":v": total }), ...(condition === "below" && { ":limit": 2 }) };
  const update = kind === "Add" ? "ADD #t :v" : kind === "Remove" ? "REMOVE #t" : undefined;
  const names = {
    ...(update !== undefined && { "#t": "total" }),
    ...(condition && { "#k": condition === "below" ? "total" : Object.keys(key)[0] }),
  };
  const members = {
    TableName: at.table,
    ...(kind === "Put" ? { Item: typed({ ...key, total }) } : { Key: typed(key) }),
    UpdateExpression: update,
    ConditionExpression: condition && CONDITIONS[condition],
    ExpressionAttributeNames: Object.keys(names).length > 0 ? names : undefined,
    ExpressionAttributeValues: Object.keys(values).length > 0 ? typed(values) : undefined,
    ReturnValuesOnConditionCheckFailure: returnsItem ? "ALL_OLD" : "NONE",
  };
  return [update === undefined ? kind : "Update", members];
}

class Model {
  readonly items = new Map<string, Members & { total?: number }>();
  readonly tokens = new Map<string | undefined, { text: string; until: number }>();
  now = 0;
  lastTransaction: Step = transactGet([{ table: "stock", id: "a" }]);

  get(at: Place) {
    const item = this.items.get(nameOf(at));
    return item && typed(item);
  }

  holds({ place: at, condition }: Write) {
    const item = this.items.get(nameOf(at));
    const results = { absent: item === undefined, present: item !== undefined, below: (item?.total ?? Infinity) < 2 };
    return condition === undefined || results[condition];
  }

  apply({ place: at, kind, amount: total }: Write) {
    const [name, key] = [nameOf(at), keyOf(at)];
    if (kind === "Put") this.items.set(name, { ...key, total });
    if (kind === "Add") this.items.set(name, { ...key, total: (this.items.get(name)?.total ?? 0) + total });
    if (kind === "Remove" && this.items.has(name)) this.items.set(name, key);
    if (kind === "Delete") this.items.delete(name);
  }

  returned(failed: Write) {
    return failed.returnsItem ? this.get(failed.place) : undefined;
  }
}

const INVALID = { type: "ValidationException" };
const FAILED = { Code: "ConditionalCheckFailed", Message: "The conditional request failed" };

const single =
  (given: Write, returnsOld: boolean): Step =>
  (model) => {
    const [kind, members] = membersOf(given);
    const call = [`${kind}Item`, { ...members, ReturnValues: returnsOld ? "ALL_OLD" : "NONE" }] as const;
    if (!model.holds(given)) return [...call, { type: "ConditionalCheckFailedException", Item: model.returned(given) }];
    const Attributes = returnsOld ? model.get(given.place) : undefined;
    model.apply(given);
    return [...call, { Attributes }];
  };

const batch =
  (given: Write[]): Step =>
  (model) => {
    const writes = given.map((each): Write => ({ ...each, kind: each.kind === "Delete" ? "Delete" : "Put" }));
    const RequestItems: Record<string, object[]> = {};
    for (const [kind, { TableName, Item, Key }] of writes.map(membersOf))
      (RequestItems[TableName as string] ??= []).push({ [`${kind}Request`]: { Item, Key } });
    const isValid = !hasDuplicates(writes.map((each) => each.place));
    if (isValid) for (const each of writes) model.apply(each);
    return ["BatchWriteItem", { RequestItems }, isValid ? { UnprocessedItems: {} } : INVALID];
  };

const transact =
  (writes: Write[], token: string | undefined): Step =>
  (model) => {
    model.lastTransaction = transact(writes, token);
    const TransactItems = writes.map(membersOf).map(([kind, members]) => ({ [kind]: members }));
    const call = ["TransactWriteItems", { TransactItems, ClientRequestToken: token }] as const;
    if (hasDuplicates(writes.map((each) => each.place))) return [...call, INVALID];
    const [known, text] = [model.tokens.get(token), JSON.stringify(call)];
    if (known !== undefined && known.until > model.now)
      return [...call, known.text === text ? {} : { type: "IdempotentParameterMismatchException" }];
    const reasons = writes.map((each) =>
      model.holds(each) ? { Code: "None" } : { ...FAILED, Item: model.returned(each) },
    );
    if (reasons.some(({ Code }) => Code !== "None"))
      return [...call, { type: "TransactionCanceledException", CancellationReasons: reasons }];
    for (const each of writes) model.apply(each);
    if (token !== undefined) model.tokens.set(token, { text, until: model.now + 600_000 });
    return [...call, {}];
  };

const repeatAfter =
  (ms: number): Step =>
  (model) => {
    model.now += ms;
    return model.lastTransaction(model);
  };

const get =
  (at: Place): Step =>
  (model) => ["GetItem", { TableName: at.table, Key: typed(keyOf(at)) }, { Item: model.get(at) }];

const batchGet =
  (places: Place[]): Step =>
  (model) => {
    const RequestItems: Record<string, { Keys: object[] }> = {};
    const Responses: Record<string, object[]> = {};
    for (const at of places) {
      (RequestItems[at.table] ??= { Keys: [] }).Keys.push(typed(keyOf(at)));
      Responses[at.table] = (Responses[at.table] ?? []).concat(model.get(at) ?? []);
    }
    return ["BatchGetItem", { RequestItems }, hasDuplicates(places) ? INVALID : { Responses, UnprocessedKeys: {} }];
  };

const transactGet =
  (places: Place[]): Step =>
  (model) => {
    const TransactItems = places.map((at) => ({ Get: { TableName: at.table, Key: typed(keyOf(at)) } }));
    const Responses = places.map((at) => ({ Item: model.get(at) }));
    return ["TransactGetItems", { TransactItems }, hasDuplicates(places) ? INVALID : { Responses }];
  };

const step = fc.oneof(
  fc.tuple(write, fc.boolean()).map((given) => single(...given)),
  some(write).map(batch),
  fc
    .tuple(some(fc.oneof(write, write, check)), fc.constantFrom(undefined, "x", "y"))
    .map((given) => transact(...given)),
  fc.constantFrom(0, 300_000, 600_000).map(repeatAfter),
  some(place).map(batchGet),
  some(place).map(transactGet),
);
const GET_ALL = ["stock", "orders"].flatMap((table) => ["a", "b", "c"].map((id) => get({ table, id })));

test("any sequence of operations on items gives the responses and the items of a model", async () => {
  const outcomes = new Set<unknown>();
  const run = (steps: Step[]) => {
    const [db, model] = [shop(), new Model()];
    const [start, history] = [db.wall, [] as string[]];
    for (const next of [...steps, ...GET_ALL]) {
      const [action, request, expected] = next(model);
      db.wall = start + model.now;
      history.push(`at ${model.now}: ${action} ${JSON.stringify(request)}`);
      const actual = "type" in expected ? db.errorOf(action, request) : db.call(action, request);
      expect({ ...actual, message: undefined }, history.join("\n")).toEqual(expected);
      outcomes.add(expected.type);
    }
  };
  await fc.assert(fc.property(fc.array(step, { maxLength: 40, size: "max" }), run), { numRuns: sample(100) });
  expect(outcomes.size).toBe(5);
});
