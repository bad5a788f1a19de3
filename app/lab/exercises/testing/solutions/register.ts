/** Example solutions of the exercise on the linearizable register. */

import register from "../../ladder/register.ts";
import { type SolutionSet, edited } from "../solution-set.ts";
import { registerSurvivors } from "./register-survivors.ts";

/** The reference solution, which keeps the starting code's `ask`. */
const AWAITING = `const majority = Math.floor(nodes.length / 2) + 1;
const stored = () => disk.get("copy") ?? { count: 0, id: "", value: null };
const isNewer = (a, b) => a.count > b.count || (a.count === b.count && a.id > b.id);

async function onRequest(request) {
  const copies = await ask({ type: "load" }, majority);
  let copy = copies.reduce((a, b) => (isNewer(b, a) ? b : a));
  if (request.type === "write") copy = { count: copy.count + 1, id: request.id, value: request.value };
  await ask({ type: "store", copy }, majority);
  reply(request, copy.value);
}

function answer(question) {
  if (question.type === "load") return stored();
  if (isNewer(question.copy, stored())) disk.set("copy", question.copy);
}

${register.starter.slice(register.starter.indexOf("const rounds"))}`;

/** A node sends to itself like to any other, and numbers its operations by a counter on its disk. */
const STATE_MACHINE = `const operations = {};
let state = { stamp: [0, "", 0], value: null };

function onStart() {
  state = disk.get("state") ?? state;
}

function compare(a, b) {
  return a[0] - b[0] || a[1].localeCompare(b[1]) || a[2] - b[2];
}

function onRequest(request) {
  const op = (disk.get("operations") ?? 0) + 1;
  disk.set("operations", op);
  operations[op] = { request, phase: "query", heard: [], best: null };
  onTimer(op);
}

function onTimer(op) {
  if (!operations[op]) return;
  const { phase, best } = operations[op];
  for (const node of nodes) send(node, phase === "query" ? { type: phase, op } : { type: phase, op, state: best });
  setTimer(op, 150);
}

function onMessage(from, message) {
  const { type, op } = message;
  if (type === "query") return send(from, { type: "ok", phase: type, op, state });
  if (type === "update") {
    if (compare(message.state.stamp, state.stamp) > 0) state = message.state;
    disk.set("state", state);
    return send(from, { type: "ok", phase: type, op });
  }
  const operation = operations[op];
  if (!operation || message.phase !== operation.phase || operation.heard.includes(from)) return;
  operation.heard.push(from);
  const { request, phase, best } = operation;
  if (phase === "query" && (!best || compare(message.state.stamp, best.stamp) > 0)) operation.best = message.state;
  if (operation.heard.length <= nodes.length / 2) return;
  if (phase === "update") {
    delete operations[op];
    return reply(request, best.value);
  }
  if (request.type === "write") operation.best = { stamp: [operation.best.stamp[0] + 1, me, op], value: request.value };
  operation.phase = "update";
  operation.heard = [];
  onTimer(op);
}`;

/** One request at a time, retries that back off, and no write-back if the majority already agrees. */
const QUEUEING = `class Replica {
  get copy() {
    return JSON.parse(disk.get("copy") ?? '{"time":0}');
  }
  offer(copy) {
    if (copy && copy.time > this.copy.time) disk.set("copy", JSON.stringify(copy));
    return this.copy;
  }
}

class Round {
  id = crypto.randomUUID();
  copies = new Map();
  waitMs = 30;
  constructor(copy) {
    this.copy = copy;
    this.done = new Promise((resolve) => (this.resolve = resolve));
    this.hear(me, replica.offer(copy));
    this.retry();
  }
  retry() {
    peers.forEach((peer) => send(peer, ["offer", this.id, this.copy ?? null]));
    setTimer("retry", (this.waitMs = Math.min(2 * this.waitMs, 600)));
  }
  hear(from, copy) {
    if (this.copies.set(from, copy).size * 2 <= nodes.length) return;
    clearTimer("retry");
    this.resolve([...this.copies.values()].sort((a, b) => b.time - a.time));
  }
}

const replica = new Replica();
let round;
let queue = Promise.resolve();
const exchange = (copy) => (round = new Round(copy)).done;

async function serve({ id, type, value }) {
  const copies = await exchange();
  if (type === "read") {
    if (copies[0].time !== copies.at(-1).time) await exchange(copies[0]);
    return reply(id, copies[0].value);
  }
  const count = Math.floor(Math.max(copies[0].time, replica.copy.time) / 10) + 1;
  await exchange({ time: 10 * count + nodes.indexOf(me), value });
  reply(id, "ok");
}

const onRequest = (request) => void (queue = queue.then(() => serve(request)));
const onTimer = () => round.retry();
function onMessage(from, [type, id, copy]) {
  if (type === "offer") send(from, ["copy", id, replica.offer(copy)]);
  else if (id === round?.id) round.hear(from, copy);
}`;

/** Every node ticks for ever, and sends its copy with the requests that wait. The value itself breaks ties. */
const TICKING = `let waiting = [];
const load = () => disk.get("r") || [0, ""];
function absorb([n, value]) {
  const [m, mine] = load();
  if (n > m || (n == m && value > mine)) disk.set("r", [n, value]);
}
function onStart() {
  setTimer("tick", 70);
}
function onTimer() {
  if (waiting.length) for (const peer of peers) send(peer, { ask: waiting.map((w) => w.tag), r: load() });
  onStart();
}
function onRequest(request) {
  waiting.push({ request, tag: request.id + "?", votes: new Set([me]) });
}
function onMessage(from, { ask, told, r }) {
  absorb(r);
  if (ask) return send(from, { told: ask, r: load() });
  for (const w of waiting.filter((w) => told.includes(w.tag))) {
    if (w.votes.add(from).size < (nodes.length + 1) / 2) continue;
    if (w.tag.endsWith("?")) {
      if (w.request.type == "write") absorb([Math.max(load()[0] + 1, Date.now()), w.request.value]);
      Object.assign(w, { tag: w.request.id + "!", votes: new Set([me]), result: load()[1] || null });
    } else {
      waiting = waiting.filter((other) => other != w);
      reply(w.request, w.result);
    }
  }
}`;

const STORE = 'await ask({ type: "store", copy }, majority);';
const OLDER = /later read returned the older|no order of the requests/;
const SILENT = /did not reply/;

export const registerSolutions: SolutionSet = {
  styles: { awaiting: AWAITING, "state machine": STATE_MACHINE, queueing: QUEUEING, ticking: TICKING },
  wrong: {
    "does not write back": [
      edited(AWAITING, STORE, `if (request.type === "write") ${STORE}`),
      /^[A-E]’s read returned "\w+", but [A-E]’s later read returned the older/,
    ],
    "does not wait for its write-back": [
      edited(AWAITING, STORE, STORE.replace("majority", 'request.type === "write" ? majority : 1')),
      OLDER,
    ],
    "writes back only to its own disk": [
      edited(AWAITING, STORE, `if (request.type === "write") ${STORE} else answer({ type: "store", copy });`),
      OLDER,
    ],
    "does not break ties": [edited(AWAITING, " || (a.count === b.count && a.id > b.id)", ""), OLDER],
    "lets the id overrule the count": [edited(AWAITING, "(a.count === b.count && a.id > b.id)", "a.id > b.id"), OLDER],
    "lets the later arrival win a tie": [
      edited(AWAITING, "a.count > b.count || (a.count === b.count && a.id > b.id)", "a.count >= b.count"),
      OLDER,
    ],
    "breaks ties on its disk, but not among replies": [
      edited(AWAITING, "(isNewer(b, a) ? b : a)", "(b.count > a.count ? b : a)"),
      OLDER,
    ],
    "skips the write-back if its own copy is the newest": [
      edited(AWAITING, STORE, `if (isNewer(copy, stored())) ${STORE}`),
      OLDER,
    ],
    "skips the write-back if two replies agree": [
      edited(AWAITING, STORE, `if (copies.filter(({ id }) => id === copy.id).length < 2) ${STORE}`),
      OLDER,
    ],
    "replies with its own copy after the write-back": [
      edited(AWAITING, "reply(request, copy.value)", "reply(request, stored().value)"),
      OLDER,
    ],
    "stores the timestamp and the value in two steps": [
      edited(
        AWAITING,
        'disk.set("copy", question.copy);',
        '{ disk.set("copy", { ...question.copy, value: stored().value }); disk.set("copy", question.copy); }',
      ),
      OLDER,
    ],
    "takes timestamps from the clock": [edited(AWAITING, "copy.count + 1", "Date.now()"), OLDER],
    "counts on from its own copy": [edited(AWAITING, "copy.count + 1", "stored().count + 1"), OLDER],
    "gives two concurrent writes of a node one timestamp": [edited(AWAITING, "id: request.id", "id: me"), OLDER],
    "reuses a timestamp after a crash": [
      edited(STATE_MACHINE, "+ 1, me, op]", "+ 1, me, ++writes]").concat("\nlet writes = 0;"),
      OLDER,
    ],
    "compares timestamps as strings": [
      edited(
        AWAITING,
        "a.count > b.count || (a.count === b.count && a.id > b.id)",
        "[a.count, a.id] > [b.count, b.id]",
      ),
      OLDER,
    ],
    "counts a duplicate reply twice": [
      edited(AWAITING, "answers.set(from,", "answers.set(round.answers.has(from) ? Math.random() : from,"),
      OLDER,
    ],
    "takes a reply of the first phase for one of the second": [
      edited(STATE_MACHINE, "message.phase !== operation.phase || ", ""),
      OLDER,
    ],
    "takes a reply to an earlier request for one to the current": [
      edited(QUEUEING, "id = crypto.randomUUID();", "").replace(
        "this.copy = copy;",
        "this.copy = copy; this.id = !copy;",
      ),
      OLDER,
    ],
    "takes a reply from before its crash": [
      edited(AWAITING, "Math.random().toString(36).slice(2, 8)", "++asked").concat("\nlet asked = 0;"),
      new RegExp(`${OLDER.source}|threw TypeError`),
    ],
    "keeps its copy in memory": [edited(STATE_MACHINE, 'disk.set("state", state);', ""), OLDER],
    "confirms before it writes to the disk": [
      edited(
        STATE_MACHINE,
        'disk.set("state", state);\n    return send(from, { type: "ok", phase: type, op });',
        'send(from, { type: "ok", phase: type, op });\n    return disk.set("state", state);',
      ),
      OLDER,
    ],
    "overwrites a newer copy": [edited(AWAITING, "if (isNewer(question.copy, stored())) ", ""), OLDER],
    "takes half for a majority": [
      edited(AWAITING, "Math.floor(nodes.length / 2) + 1", "Math.ceil(nodes.length / 2)"),
      OLDER,
    ],
    "skips a write of the value that it finds": [
      edited(
        AWAITING,
        "  if (request.type",
        "  if (request.value === copy.value) return reply(request);\n  if (request.type",
      ),
      OLDER,
    ],
    "lets a read join one that is under way": [
      edited(
        AWAITING,
        "  const copies =",
        '  if (request.type === "read" && readers.push(request) > 1) return;\n  const copies =',
        "reply(request, copy.value);",
        'for (const each of request.type === "read" ? readers.splice(0) : [request]) reply(each, copy.value);',
      ).concat("\nconst readers = [];"),
      OLDER,
    ],
    "never retries": [edited(AWAITING, "setTimer(id, 100);", ""), SILENT],
    "gives up after five retries": [
      edited(
        AWAITING,
        "setTimer(id, 100);",
        "if ((question.tries = (question.tries ?? 0) + 1) <= 5) setTimer(id, 100);",
      ),
      SILENT,
    ],
    "waits for all nodes": [edited(AWAITING, "Math.floor(nodes.length / 2) + 1", "nodes.length"), SILENT],
  },
  survivors: registerSurvivors,
};
