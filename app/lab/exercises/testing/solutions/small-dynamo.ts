/** Example solutions of the exercise on a small Dynamo. They are model-written and model-labelled. */

import { type SolutionSet, edited } from "../solution-set.ts";

const REFERENCE = `const stored = (key) => disk.get("key " + key) ?? [];
const includes = (a, b) => Object.keys(b.clock).every((node) => a.clock[node] >= b.clock[node]);
const confirmed = new Set();
const puts = new Map();
const gets = new Set();

function store(key, version) {
  const old = stored(key);
  if (old.some((other) => includes(other, version))) return;
  disk.set("key " + key, [...old.filter((other) => !includes(version, other)), version]);
}

function offer(key) {
  const missing = ({ id }) => owners(key).filter((node) => node !== me && !confirmed.has(node + id));
  const open = stored(key).filter((version) => missing(version).length);
  for (const version of open)
    for (const node of missing(version)) send(node, { type: "store", key, version });
  if (!owners(key).includes(me) && !open.length) disk.delete("key " + key);
}

function finishGet(id, versions) {
  if (!gets.delete(id)) return;
  const context = {};
  for (const { clock } of versions)
    for (const node in clock) context[node] = Math.max(context[node] ?? 0, clock[node]);
  reply(id, { values: versions.map((version) => version.value), context });
}

function onStart() {
  setTimer("tick", 150);
}

function onRequest({ id, type, key, value, context }) {
  if (type === "get") {
    gets.add(id);
    if (owners(key).includes(me)) return finishGet(id, stored(key));
    for (const owner of owners(key)) send(owner, { type: "load", id, key });
    return setTimer(id, 200);
  }
  const count = (disk.get("count") ?? 0) + 1;
  disk.set("count", count);
  const version = { id, value, clock: { ...context, [me]: count } };
  store(key, version);
  puts.set(id, { type: "store", key, version });
  offer(key);
}

function onMessage(from, { type, id, key, version, versions }) {
  if (type === "store") {
    store(key, version);
    send(from, { type: "stored", id: version.id });
  }
  if (type === "stored") {
    confirmed.add(from + id);
    if (puts.delete(id)) reply(id);
  }
  if (type === "load") send(from, { type: "loaded", id, versions: stored(key) });
  if (type === "loaded") finishGet(id, versions);
}

function onTimer(name) {
  if (name !== "tick") return finishGet(name, []);
  for (const entry of disk.keys()) if (entry.startsWith("key ")) offer(entry.slice(4));
  for (const message of puts.values()) for (const peer of peers) send(peer, message);
  setTimer("tick", 150);
}
`;

const ASYNC_EXPLICIT_HISTORY = `const calls = new Map();
function call(to, body) {
  const id = crypto.randomUUID();
  return new Promise((resolve) => { calls.set(id, { to, body, resolve }); onTimer(id); });
}
function onTimer(id) {
  naps[id]?.();
  const c = calls.get(id);
  if (c) { send(c.to, { id, body: c.body }); setTimer(id, 250); }
}
function onMessage(from, { id, body, result }) {
  if (body) return send(from, { id, result: serve(body) ?? null });
  calls.get(id)?.resolve(result);
  calls.delete(id);
}
const naps = {};
const here = (key) => disk.keys().map((k) => disk.get(k)).filter((v) => v.key === key);
async function spread(v) {
  await Promise.all(owners(v.key).filter((n) => n !== me).map((n) => call(n, { v })));
  if (!owners(v.key).includes(me)) disk.delete(v.id);
}
function serve({ v, key }) {
  if (v) { if (!disk.get(v.id)) { disk.set(v.id, v); spread(v); } return; }
  const all = here(key), dead = new Set(all.flatMap((x) => x.past));
  const live = all.filter((x) => !dead.has(x.id));
  return { values: live.map((x) => x.value), context: [...dead, ...live.map((x) => x.id)] };
}
function onStart() { disk.keys().forEach((k) => spread(disk.get(k))); }
async function onRequest({ id, type, key, value, context }) {
  if (type === "put") {
    const v = { id, key, value, past: context ?? [] };
    serve({ v });
    return reply(id, await Promise.race(peers.map((p) => call(p, { v }))));
  }
  if (owners(key).includes(me)) return reply(id, serve({ key }));
  const nap = new Promise((r) => { naps[id] = r; setTimer(id, 400); });
  reply(id, (await Promise.race([nap, ...owners(key).map((n) => call(n, { key }))])) ?? serve({ key }));
}
`;

const GOSSIP_TOMBSTONES = `const load = (k) => disk.get(k) ?? { live: {}, dead: [] }, open = new Map(), has = {};
const ids = (s) => [...Object.keys(s.live), ...s.dead];
const view = (s) => ({ values: Object.values(s.live), context: ids(s) });
function merge(k, t) {
  const s = load(k), dead = [...new Set([...s.dead, ...t.dead])], live = { ...s.live, ...t.live };
  dead.forEach((id) => delete live[id]);
  disk.set(k, { live, dead });
}
function onStart() { onTimer(); }
function onTimer() {
  setTimer("tick", 150);
  for (const k of disk.keys()) {
    const s = load(k), tag = JSON.stringify(s);
    const late = owners(k).filter((n) => n !== me && has[n + k] !== tag);
    late.forEach((n) => send(n, { t: "push", k, s }));
    if (!late.length && !owners(k).includes(me)) disk.delete(k);
  }
  for (const o of open.values())
    if (o.s) peers.forEach((n) => send(n, o));
    else if (Date.now() > o.due) { open.delete(o.id); reply(o.id, view(load(o.k))); }
}
function onRequest({ id, type, key: k, value, context }) {
  if (type === "put") {
    merge(k, { live: { [id]: value }, dead: context ?? [] });
    return open.set(id, { t: "push", id, k, s: load(k) });
  }
  if (owners(k).includes(me)) return reply(id, view(load(k)));
  open.set(id, { id, k, due: Date.now() + 200 });
  owners(k).forEach((n) => send(n, { t: "get", id, k }));
}
function onMessage(from, m) {
  if (m.t === "push") { merge(m.k, m.s); return send(from, { ...m, t: "ack" }); }
  if (m.t === "get") return send(from, { id: m.id, result: view(load(m.k)) });
  if (m.t === "ack") has[from + m.k] = JSON.stringify(m.s);
  if (open.delete(m.id)) reply(m.id, m.result);
}
`;

export const smallDynamoSolutions: SolutionSet = {
  styles: {
    reference: REFERENCE,
    "async explicit history": ASYNC_EXPLICIT_HISTORY,
    "gossip tombstones": GOSSIP_TOMBSTONES,
  },
  wrong: {},
  subtle: {
    // Cut-off A acks x and is lost with it.
    "acks with one disk": edited(REFERENCE, '  puts.set(id, { type: "store", key, version });\n', "  reply(id);\n"),
    // A reaches only a non-owner: its put gets no reply.
    "asks only owners": edited(
      REFERENCE,
      "  for (const message of puts.values()) for (const peer of peers) send(peer, message);\n",
      `  for (const message of puts.values()) for (const peer of owners(message.key))
    if (peer !== me) send(peer, message);
`,
    ),
    // Owner B confirms x, crashes unsaved; A acks and is lost, and x with it.
    "confirms before storing": edited(
      REFERENCE,
      `  if (type === "store") {
    store(key, version);
    send(from, { type: "stored", id: version.id });
  }
`,
      `  if (type === "store") {
    send(from, { type: "stored", id: version.id });
    store(key, version);
  }
`,
    ),
    // Siblings {A:2} and {A:1,B:1} give context A:1; a put at C leaves the first.
    "context without maximum": edited(
      REFERENCE,
      "    for (const node in clock) context[node] = Math.max(context[node] ?? 0, clock[node]);\n",
      "    for (const node in clock) context[node] = clock[node];\n",
    ),
    // A puts x, then y with the same context: y is dropped.
    "counter from context": edited(
      REFERENCE,
      '  const count = (disk.get("count") ?? 0) + 1;\n',
      "  const count = (context?.[me] ?? 0) + 1;\n",
    ),
    // A puts x, restarts, puts y with the same clock: y is dropped.
    "counter in memory": edited(
      REFERENCE,
      `const confirmed = new Set();
const puts = new Map();
`,
      `const confirmed = new Set();
let count = 0;
const puts = new Map();
`,
      `  }
  const count = (disk.get("count") ?? 0) + 1;
  disk.set("count", count);
`,
      `  }
  count++;
  disk.set("count", count);
`,
    ),
    // A non-owner takes a put and keeps it on disk for ever.
    "keeps hints": edited(
      REFERENCE,
      '  if (!owners(key).includes(me) && !open.length) disk.delete("key " + key);\n',
      "  if (!owners(key).includes(me) && !open.length) return;\n",
    ),
    // A and B hold acked x; A is lost; owner C never gets x.
    "only coordinator offers": edited(
      REFERENCE,
      "  for (const version of open)\n",
      "  for (const version of open.filter((v) => v.by === me || !owners(key).includes(me)))\n",
      "  const version = { id, value, clock: { ...context, [me]: count } };\n",
      "  const version = { id, by: me, value, clock: { ...context, [me]: count } };\n",
    ),
    // y replaces x; a late copy of x arrives; a get returns both.
    "revives replaced values": edited(
      REFERENCE,
      "  if (old.some((other) => includes(other, version))) return;\n",
      "  if (old.some((other) => other.id === version.id)) return;\n",
    ),
  },
  survivors: {},
};
