import fc from "fast-check";
import { expect, test } from "vitest";
import { shop, typed } from "../testing/shop.ts";

// Few keys and values, so that conditions hold and fail, and keys and tokens repeat.
const place = fc.record({ table: fc.constantFrom("stock", "orders"), id: fc.constantFrom("a", "b", "c") });
const amount = fc.nat(2);
const write = fc.record({
  place,
  kind: fc.constantFrom("Put", "Add", "Remove", "Delete"),
  amount,
  condition: fc.constantFrom(undefined, undefined, "absent", "present", "below"),
  returnsItem: fc.boolean(),
});
const some = (element) => fc.array(element, { minLength: 1, maxLength: 3 });
const check = write.map((each) => ({ ...each, kind: "ConditionCheck", condition: each.condition ?? "present" }));
const step = fc.oneof(
  fc.record({ name: fc.constant("single"), write, returns: fc.constantFrom("NONE", "ALL_OLD") }),
  fc.record({ name: fc.constant("batch"), writes: some(write) }),
  fc.record({
    name: fc.constant("transact"),
    writes: some(fc.oneof(write, write, check)),
    token: fc.constantFrom(undefined, "x", "y"),
  }),
  fc.record({ name: fc.constant("repeat") }),
  fc.record({ name: fc.constant("wait"), ms: fc.constantFrom(300_000, 600_000) }),
  fc.record({ name: fc.constantFrom("batchGet", "transactGet"), places: some(place) }),
);

const CONDITIONS = { absent: "attribute_not_exists(#k)", present: "attribute_exists(#k)", below: "#k < :limit" };
const keyOf = ({ table, id }) => (table === "stock" ? { id } : { customer: id, at: 1 });
const nameOf = ({ table, id }) => `${table} ${id}`;
const hasDuplicates = (places) => new Set(places.map(nameOf)).size < places.length;

/** The write's kind in DynamoDB's terms, and its members. `total` is the key of an index in one of the tables. */
function membersOf({ place: at, kind, amount: total, condition, returnsItem }) {
  const key = keyOf(at);
  const values = { ...(kind === "Add" && { ":v": total }), ...(condition === "below" && { ":limit": 2 }) };
  const update = { Add: "ADD #t :v", Remove: "REMOVE #t" }[kind];
  const names = {
    ...(update && { "#t": "total" }),
    ...(condition && { "#k": condition === "below" ? "total" : Object.keys(key)[0] }),
  };
  const members = {
    TableName: at.table,
    ...(kind === "Put" ? { Item: typed({ ...key, total }) } : { Key: typed(key) }),
    UpdateExpression: update,
    ConditionExpression: CONDITIONS[condition],
    ExpressionAttributeNames: Object.keys(names).length > 0 ? names : undefined,
    ExpressionAttributeValues: Object.keys(values).length > 0 ? typed(values) : undefined,
    ReturnValuesOnConditionCheckFailure: returnsItem ? "ALL_OLD" : "NONE",
  };
  return [update === undefined ? kind : "Update", members];
}

class Model {
  items = new Map();
  tokens = new Map();

  get(at) {
    const item = this.items.get(nameOf(at));
    return item && typed(item);
  }

  holds({ place: at, condition }) {
    const item = this.items.get(nameOf(at));
    return { absent: !item, present: !!item, below: item?.total < 2 }[condition] ?? true;
  }

  apply({ place: at, kind, amount: total }) {
    const [name, key] = [nameOf(at), keyOf(at)];
    if (kind === "Put") this.items.set(name, { ...key, total });
    if (kind === "Add") this.items.set(name, { ...key, total: (this.items.get(name)?.total ?? 0) + total });
    if (kind === "Remove" && this.items.has(name)) this.items.set(name, key);
    if (kind === "Delete") this.items.delete(name);
  }

  returned(failed) {
    return failed.returnsItem ? this.get(failed.place) : undefined;
  }
}

const INVALID = { type: "ValidationException" };

/** Each returns the action, the request, and the response or error that the model expects. */
const STEPS = {
  single(model, { write: given, returns }) {
    const [kind, members] = membersOf(given);
    const call = [`${kind}Item`, { ...members, ReturnValues: returns }];
    if (!model.holds(given)) return [...call, { type: "ConditionalCheckFailedException", Item: model.returned(given) }];
    const Attributes = returns === "ALL_OLD" ? model.get(given.place) : undefined;
    model.apply(given);
    return [...call, { Attributes }];
  },
  batch(model, step) {
    const writes = step.writes.map((each) => ({ ...each, kind: each.kind === "Delete" ? "Delete" : "Put" }));
    const RequestItems = {};
    for (const [kind, { TableName, Item, Key }] of writes.map(membersOf))
      (RequestItems[TableName] ??= []).push({ [`${kind}Request`]: { Item, Key } });
    const isValid = !hasDuplicates(writes.map((each) => each.place));
    if (isValid) for (const each of writes) model.apply(each);
    return ["BatchWriteItem", { RequestItems }, isValid ? { UnprocessedItems: {} } : INVALID];
  },
  transact(model, { writes, token }, now) {
    const TransactItems = writes.map(membersOf).map(([kind, members]) => ({ [kind]: members }));
    const call = ["TransactWriteItems", { TransactItems, ClientRequestToken: token }];
    if (hasDuplicates(writes.map((each) => each.place))) return [...call, INVALID];
    const [known, text] = [model.tokens.get(token), JSON.stringify(call)];
    if (known?.until > now)
      return [...call, known.text === text ? {} : { type: "IdempotentParameterMismatchException" }];
    const failed = { Code: "ConditionalCheckFailed", Message: "The conditional request failed" };
    const reasons = writes.map((each) =>
      model.holds(each) ? { Code: "None" } : { ...failed, Item: model.returned(each) },
    );
    if (reasons.some(({ Code }) => Code !== "None"))
      return [...call, { type: "TransactionCanceledException", CancellationReasons: reasons }];
    for (const each of writes) model.apply(each);
    if (token !== undefined) model.tokens.set(token, { text, until: now + 600_000 });
    return [...call, {}];
  },
  batchGet(model, { places }) {
    const [RequestItems, Responses] = [{}, {}];
    for (const at of places) {
      (RequestItems[at.table] ??= { Keys: [] }).Keys.push(typed(keyOf(at)));
      Responses[at.table] = (Responses[at.table] ?? []).concat(model.get(at) ?? []);
    }
    return ["BatchGetItem", { RequestItems }, hasDuplicates(places) ? INVALID : { Responses, UnprocessedKeys: {} }];
  },
  transactGet(model, { places }) {
    const TransactItems = places.map((at) => ({ Get: { TableName: at.table, Key: typed(keyOf(at)) } }));
    const Responses = places.map((at) => ({ Item: model.get(at) }));
    return ["TransactGetItems", { TransactItems }, hasDuplicates(places) ? INVALID : { Responses }];
  },
};

test("any sequence of operations on items gives the responses and the items of a model", () => {
  const outcomes = new Set();
  const run = (steps) => {
    const [db, model] = [shop(), new Model()];
    let transaction;
    for (const given of steps) {
      const next = given.name === "repeat" ? transaction : given;
      if (next?.name === "wait") db.wall += next.ms;
      if (next === undefined || next.name === "wait") continue;
      if (next.name === "transact") transaction = next;
      const [action, request, expected] = STEPS[next.name](model, next, db.wall);
      const { message: _, ...actual } = expected.type ? db.errorOf(action, request) : db.call(action, request);
      expect(actual).toEqual(expected);
      outcomes.add(expected.type);
    }
    for (const table of ["stock", "orders"])
      for (const id of ["a", "b", "c"]) {
        const { Item } = db.call("GetItem", { TableName: table, Key: typed(keyOf({ table, id })) });
        expect(Item).toEqual(model.get({ table, id }));
      }
  };
  fc.assert(fc.property(fc.array(step, { maxLength: 40, size: "max" }), run), { numRuns: 60 });
  expect(outcomes.size).toBe(5);
});
