/** Example solutions of the retired exercise on a small Dynamo with W = 1. */

import { type SolutionSet, edited } from "../solution-set.ts";
import { firstDynamoSurvivors } from "./first-dynamo-survivors.ts";

/** The reference solution, which follows the hint. */
const VECTOR_CLOCKS = `const stored = (key) => disk.get("key " + key) ?? [];
const hints = () => disk.get("hints") ?? [];
const includes = (a, b) => Object.keys(b).every((node) => (a[node] ?? 0) >= b[node]);

function store(key, version) {
  const versions = stored(key);
  if (versions.some((old) => includes(old.clock, version.clock))) return;
  const siblings = versions.filter((old) => !includes(version.clock, old.clock));
  disk.set("key " + key, [...siblings, version]);
}

function put(request) {
  const { id, key, value, context } = request;
  const count = (disk.get("count") ?? 0) + 1;
  disk.set("count", count);
  const version = { value, clock: { ...context, [me]: count } };
  const added = [];
  for (const owner of owners(key)) {
    if (owner === me) store(key, version);
    else added.push({ owner, id, key, version });
  }
  disk.set("hints", [...hints(), ...added]);
  handOff(added);
  reply(request);
}

function handOff(due) {
  for (const { owner, ...hint } of due) send(owner, { type: "store", ...hint });
  if (due.length > 0) setTimer("handoff", 200);
}

function onStart() {
  handOff(hints());
}

function finishGet(id, versions) {
  if (!gets.delete(id)) return;
  const values = versions.map((version) => version.value);
  const context = {};
  for (const { clock } of versions)
    for (const node in clock) context[node] = Math.max(context[node] ?? 0, clock[node]);
  reply(id, { values, context });
}

const gets = new Set();

function onRequest(request) {
  if (request.type === "put") return put(request);
  const { id, key } = request;
  gets.add(id);
  if (owners(key).includes(me)) return finishGet(id, stored(key));
  for (const owner of owners(key)) send(owner, { type: "load", id, key });
  setTimer(id, 100);
}

function onMessage(from, { type, id, key, version, versions }) {
  if (type === "store") {
    store(key, version);
    send(from, { type: "stored", id });
  }
  if (type === "stored") disk.set("hints", hints().filter((hint) => hint.id !== id || hint.owner !== from));
  if (type === "load") send(from, { type: "loaded", id, versions: stored(key) });
  if (type === "loaded") finishGet(id, versions);
}

function onTimer(name) {
  if (name === "handoff") handOff(hints());
  else finishGet(name, []);
}`;

/** Dotted version vectors. A key's siblings travel together, and a get waits a while for all owners. */
const DOTTED = `class Siblings {
  constructor({ seen = {}, live = [] } = {}) {
    this.seen = seen;
    this.live = live;
  }
  static load = (name) => new Siblings(disk.get(name));
  keeps([node, count]) {
    return count > (this.seen[node] ?? 0) || this.live.some((dot) => dot[0] === node && dot[1] === count);
  }
  join(data) {
    const other = new Siblings(data);
    const added = other.live.filter(([node, count]) => count > (this.seen[node] ?? 0));
    const live = [...this.live.filter((dot) => other.keeps(dot)), ...added];
    const seen = { ...this.seen };
    for (const [node, count] of Object.entries(other.seen)) seen[node] = Math.max(seen[node] ?? 0, count);
    return new Siblings({ seen, live });
  }
}

const listeners = new Map();

function call(to, message) {
  const id = crypto.randomUUID();
  send(to, { ...message, id });
  setTimer(id, 120);
  return new Promise((resolve) => listeners.set(id, resolve));
}

function onTimer(id, result) {
  clearTimer(id);
  listeners.get(id)?.(result);
  listeners.delete(id);
}

async function push(key) {
  const text = JSON.stringify(disk.get(key));
  const isCurrent = () => JSON.stringify(disk.get(key)) === text;
  let due = owners(key).filter((owner) => owner !== me);
  while (due.length > 0 && isCurrent()) {
    const results = await Promise.all(due.map((owner) => call(owner, { type: "join", key, data: disk.get(key) })));
    due = due.filter((_, i) => !results[i]);
  }
  if (due.length === 0 && isCurrent() && !owners(key).includes(me)) disk.delete(key);
  else if (due.length > 0 || !isCurrent()) return push(key);
}

function onStart() {
  disk.keys().filter((name) => name !== "#").forEach(push);
}

async function onRequest(request) {
  const { key, value, context = {} } = request;
  if (request.type === "get") {
    const copies = await Promise.all(owners(key).map((owner) => call(owner, { type: "read", key })));
    const { seen, live } = copies.reduce((all, copy) => all.join(copy), new Siblings());
    return reply(request, { values: live.map((dot) => dot[2]), context: seen });
  }
  disk.set("#", (disk.get("#") ?? 0) + 1);
  const { seen, live } = Siblings.load(key).join({ seen: context });
  // A node that forgets its siblings after the handoff cannot vouch for its earlier dots, so each put is an actor.
  const actor = owners(key).includes(me) ? me : me + disk.get("#");
  disk.set(key, { seen: { ...seen, [actor]: disk.get("#") }, live: [...live, [actor, disk.get("#"), value]] });
  reply(request, true);
  await push(key);
}

function onMessage(from, { type, id, key, data }) {
  if (type === "result") return onTimer(id, data);
  if (type === "join") disk.set(key, Siblings.load(key).join(data));
  send(from, { type: "result", id, data: type === "join" ? {} : Siblings.load(key) });
}`;

/** No clocks: a context lists the ids of puts. One owner takes a hint, and the owners gossip for ever. */
const GOSSIPING = `const EMPTY = { values: {}, dead: [] };
const asked = {};

function absorb(key, other) {
  const mine = disk.get(key) ?? EMPTY;
  const dead = [...new Set([...mine.dead, ...other.dead])];
  const alive = Object.entries({ ...mine.values, ...other.values }).filter(([id]) => !dead.includes(id));
  disk.set(key, { values: Object.fromEntries(alive), dead });
}

function answer(id, { values, dead }) {
  if (asked[id]) reply(id, { values: Object.values(values), context: [...dead, ...Object.keys(values)] });
  delete asked[id];
}

function onRequest({ id, type, key, value, context }) {
  if (type === "put") {
    absorb(key, { values: { [id]: value }, dead: context || [] });
    return reply(id);
  }
  asked[id] = key;
  send(owners(key)[Math.floor(Math.random() * 3)], { type: "read", id, key });
  setTimer(id, 400);
}

function onStart() {
  setTimer(0, 250);
}

function onTimer(name) {
  if (name !== 0) return answer(name, disk.get(asked[name] ?? "") ?? EMPTY);
  for (const key of disk.keys()) {
    const next = owners(key)[(owners(key).indexOf(me) + 1) % 3];
    send(next, { type: "gossip", key, state: disk.get(key) });
  }
  onStart();
}

function onMessage(from, { type, id, key, state }) {
  if (type === "read") send(from, { type: "found", id, state: disk.get(key) ?? EMPTY });
  if (type === "found") answer(id, state);
  if (type === "gossip") {
    absorb(key, state);
    if (!owners(key).includes(from)) send(from, { type: "taken", key, state });
  }
  if (type === "taken" && JSON.stringify(state) === JSON.stringify(disk.get(key))) disk.delete(key);
}`;

const wrong = (piece: string, replacement: string): string => edited(VECTOR_CLOCKS, piece, replacement);
const INCLUDES = "Object.keys(b).every((node) => (a[node] ?? 0) >= b[node])";
const CONFIRMED = "hint.id !== id || hint.owner !== from";
const CONFIRM = 'send(from, { type: "stored", id });';
const LOST = /acknowledged "\w+", but/;
const RETURNS = /had read "\w+" and replaced it with/;
const EITHER = new RegExp(`${LOST.source}|${RETURNS.source}|must agree`);

export const firstDynamoSolutions: SolutionSet = {
  styles: { "vector clocks": VECTOR_CLOCKS, dotted: DOTTED, gossiping: GOSSIPING },
  wrong: {
    "lets the last write win": [wrong("{ ...context, [me]: count }", "{ time: Date.now() }"), EITHER],
    "keeps every value": [wrong("{ ...context, [me]: count }", "{ [id]: 1 }"), RETURNS],
    "replaces what the node has, and not what the client saw": [
      wrong(
        "{ ...context, [me]: count }",
        "Object.assign({}, ...stored(key).map((v) => v.clock), context, { [me]: count })",
      ),
      LOST,
    ],
    "counts on from the context": [wrong("[me]: count", "[me]: (context?.[me] ?? 0) + 1"), EITHER],
    "keeps its counter in memory": [wrong('(disk.get("count") ?? 0) + 1', "++puts").concat("\nlet puts = 0;"), EITHER],
    "compares the sums of clocks": [
      wrong(INCLUDES, "Object.values(a).reduce((x, y) => x + y) >= Object.values(b).reduce((x, y) => x + y)"),
      EITHER,
    ],
    "compares only the entries of one clock": [
      wrong(INCLUDES, "Object.keys(a).every((node) => a[node] >= (b[node] ?? 0))"),
      EITHER,
    ],
    "takes the context from one sibling": [
      wrong("{ clock } of versions", "{ clock } of versions.slice(0, 1)"),
      RETURNS,
    ],
    "joins clocks without the maximum": [wrong("Math.max(context[node] ?? 0, clock[node])", "clock[node]"), RETURNS],
    "lets a late hint bring an old version back": [
      wrong("includes(old.clock, version.clock))", "old.value === version.value)"),
      EITHER,
    ],
    "replicates to all nodes": [
      wrong("of owners(key)) {\n    if (owner === me)", "of nodes) {\n    if (owner === me)"),
      /is no owner/,
    ],
    "never deletes a hint": [wrong(CONFIRMED, "true"), /is no owner/],
    "drops all hints at the first confirmation": [wrong(CONFIRMED, "hint.id !== id"), EITHER],
    "takes a confirmation for all hints of that owner": [wrong(CONFIRMED, "hint.owner !== from"), EITHER],
    "takes the confirmation of an older put for that of a newer": [
      edited(wrong(CONFIRMED, "hint.key !== key || hint.owner !== from"), '"stored", id }', '"stored", key }'),
      EITHER,
    ],
    "keeps one hint for each owner, whatever the key": [
      wrong("[...hints(), ...added]", "[...hints().filter((h) => !added.some((a) => a.owner === h.owner)), ...added]"),
      EITHER,
    ],
    "gives up on a hint after thirty tries": [
      wrong("if (due.length > 0)", "if (due.length > 0 && ++tries < 30)").concat("\nlet tries = 0;"),
      EITHER,
    ],
    "lets hints expire after a day": [
      edited(
        wrong("{ owner, id, key, version }", "{ owner, id, key, version, at: Date.now() }"),
        'disk.get("hints") ?? []',
        '(disk.get("hints") ?? []).filter(({ at }) => Date.now() - at < 86400000)',
      ),
      EITHER,
    ],
    "keeps at most three siblings": [wrong("[...siblings, version]", "[...siblings, version].slice(-3)"), EITHER],
    "replies before it saves its hints": [
      edited(wrong("  reply(request);\n}", "}"), "const added = [];", "const added = [];\n  reply(request);"),
      EITHER,
    ],
    "saves its counter last": [
      edited(wrong('disk.set("count", count);', ""), "handOff(added);", 'handOff(added);\n  disk.set("count", count);'),
      EITHER,
    ],
    "confirms before it stores": [
      wrong(`store(key, version);\n    ${CONFIRM}`, `${CONFIRM}\n    store(key, version);`),
      EITHER,
    ],
    "keeps hints in memory": [
      VECTOR_CLOCKS.replaceAll(/disk(?=\.[gs]et\("hints")/g, "memory").concat("\nconst memory = new Map();"),
      EITHER,
    ],
    "forgets to hand off after a restart": [
      wrong("function onStart() {\n  handOff(hints());\n}", ""),
      new RegExp(`${EITHER.source}|is no owner`),
    ],
    "waits for an owner before it replies": [
      wrong("  reply(request);\n}", "  if (added.length < 3) reply(request);\n  else gets.add(id);\n}").replace(
        'if (type === "stored")',
        'if (type === "stored" && gets.delete(id)) reply(id);\n  $&',
      ),
      /did not reply to “put/,
    ],
    "lets one owner keep the data for all": [
      wrong("of owners(key)) {\n    if (owner === me)", "of owners(key).slice(0, 1)) {\n    if (owner === me)")
        .replace("if (owners(key).includes(me))", "if (owners(key)[0] === me)")
        .replace("of owners(key)) send", "of owners(key).slice(0, 1)) send"),
      /asked alone/,
    ],
  },
  survivors: firstDynamoSurvivors,
};
