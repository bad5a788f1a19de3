/** Example solutions of the exercise "count-once". The first is the reference for its costs. */

import { type SolutionSet, edited } from "../solution-set.ts";

const ACKS = `const waiting = new Map();

function onStart() {
  disk.keys().forEach(spread);
}

function spread(id) {
  waiting.set(id, new Set(peers));
  onTimer(id);
}

function onRequest(request) {
  if (request.type === "read") return reply(request, disk.keys().reduce((sum, id) => sum + disk.get(id), 0));
  disk.set(request.id, request.amount);
  spread(request.id);
  reply(request);
}

function onTimer(id) {
  for (const peer of waiting.get(id)) send(peer, { type: "add", id, amount: disk.get(id) });
  if (waiting.get(id).size > 0) setTimer(id, 200);
}

function onMessage(from, { type, id, amount }) {
  if (type === "ack") return waiting.get(id)?.delete(from);
  disk.set(id, amount);
  send(from, { type: "ack", id });
}`;

const GOSSIP = `const adds = disk.get("adds") ?? {};
setTimer("gossip", 300);

function onTimer() {
  for (const peer of peers) send(peer, adds);
  setTimer("gossip", 300);
}

function onMessage(from, theirs) {
  Object.assign(adds, theirs);
}

function onRequest(request) {
  if (request.type === "add") {
    adds[request.id] = request.amount;
    disk.set("adds", adds);
  }
  reply(request, Object.values(adds).reduce((a, b) => a + b, 0));
}`;

const LEADER = `class Ledger {
  state = disk.get("ledger") ?? { total: 0, ids: [] };
  apply({ id, type, amount }) {
    if (type === "add" && !this.state.ids.includes(id)) {
      this.state = { total: this.state.total + amount, ids: [...this.state.ids, id] };
      disk.set("ledger", this.state);
    }
    return this.state.total;
  }
}
const ledger = new Ledger();
const calls = new Map();

async function onRequest(request) {
  const total = await new Promise((resolve) => {
    calls.set(request.id, { request, resolve });
    onTimer(request.id);
  });
  calls.delete(request.id);
  reply(request, total);
}

function onTimer(id) {
  if (!calls.has(id)) return;
  send(nodes[0], { request: calls.get(id).request });
  setTimer(id, 200);
}

function onMessage(from, { request, id, total }) {
  if (request) send(from, { id: request.id, total: ledger.apply(request) });
  else calls.get(id)?.resolve(total);
}`;

/** Each node counts the requests that it received, which is right only if a retry goes to the same node. */
const PER_NODE = `const state = disk.get("state") ?? { totals: {}, ids: [] };
const onStart = () => setTimer("gossip", 300);
function onTimer() {
  for (const peer of peers) send(peer, state.totals);
  onStart();
}
function onMessage(from, totals) {
  for (const node in totals) state.totals[node] = Math.max(state.totals[node] ?? 0, totals[node]);
}
function onRequest(request) {
  if (request.type === "add" && !state.ids.includes(request.id)) {
    state.ids.push(request.id);
    state.totals[me] = (state.totals[me] ?? 0) + request.amount;
    disk.set("state", state);
  }
  reply(request, Object.values(state.totals).reduce((a, b) => a + b, 0));
}`;

const [TWICE, LOST] = [/No request may count twice/, /Every confirmed request must count/];
const SAVE = `disk.set("ledger", this.state);`;

export const countOnceSolutions: SolutionSet = {
  styles: { acknowledgements: ACKS, gossip: GOSSIP, "a leader with classes and async": LEADER },
  wrong: {
    "keeps the ids only in memory": [edited(LEADER, SAVE, `disk.set("ledger", { ...this.state, ids: [] });`), TWICE],
    "stores the total and the id in two writes": [
      edited(LEADER, SAVE, `disk.set("ledger", { ...this.state, ids: this.state.ids.slice(0, -1) });\n${SAVE}`),
      TWICE,
    ],
    "remembers only the latest fifty ids": [edited(LEADER, "ids, id]", "ids, id].slice(-50)"), TWICE],
    "recognizes a retry only at the same node": [PER_NODE, TWICE],
    "replies before it writes": [
      edited(edited(ACKS, "  reply(request);\n", ""), "disk.set(request.id", "reply(request);\n  disk.set(request.id"),
      LOST,
    ],
    "acknowledges before it writes": [
      edited(
        ACKS,
        `disk.set(id, amount);\n  send(from, { type: "ack", id });`,
        `send(from, { type: "ack", id });\n  disk.set(id, amount);`,
      ),
      LOST,
    ],
    "stops spreading after a restart": [edited(ACKS, "disk.keys().forEach(spread);", ""), LOST],
    "recognizes a request by its amount": [edited(GOSSIP, "adds[request.id]", "adds[request.amount]"), LOST],
  },
  survivors: {
    acknowledgements: [
      {
        why: "The other peers get their turn once the first two have confirmed.",
        mutants: ["onTimer: (const peer of [waiting.get(id) → [...waiting….slice(0, 2)]) send(peer, { t"],
      },
      { why: "Nothing depends on this name.", mutants: ["onTimer: d(peer, { type: ['add' → ''], id, amount: di"] },
      {
        why: "The timer goes on, but sends nothing.",
        mutants: [
          "onTimer: if ([waiting.get(id).size > 0 → true]) setTimer(id, 2",
          "onTimer: ng.get(id).size [> → >=] 0) setTimer(id,",
          "onTimer: .get(id).size > [0 → (-1)]) setTimer(id, 2",
        ],
      },
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: ["onTimer: 0) setTimer(id, [200 → (201)]);", "onTimer: 0) setTimer(id, [200 → (199)]);"],
      },
      {
        why: "Repeating an add for ever is wasteful but right, and this exercise has no budget.",
        mutants: ["onMessage: [send(from, …ack', id }); → ;]"],
      },
    ],
    gossip: [
      {
        why: "Nothing depends on this name.",
        mutants: ["top level: setTimer(['gossip' → ''], 300);", "onTimer: setTimer(['gossip' → ''], 300);"],
      },
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: [
          "top level: Timer('gossip', [300 → (301)]);",
          "top level: Timer('gossip', [300 → (299)]);",
          "onTimer: Timer('gossip', [300 → (301)]);",
          "onTimer: Timer('gossip', [300 → (299)]);",
        ],
      },
    ],
    "a leader with classes and async": [
      {
        why: "Repeating a request for ever is wasteful but right, and this exercise has no budget.",
        mutants: ["onRequest: [calls.delet…request.id); → ;]"],
      },
      { why: "Any fixed node can be the leader.", mutants: ["onTimer: send(nodes[[0 → (1)]], { request: ca"] },
      { why: "The client's own retries replace the node's.", mutants: ["onTimer: [setTimer(id, 200); → ;]"] },
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: ["onTimer: setTimer(id, [200 → (201)]);", "onTimer: setTimer(id, [200 → (199)]);"],
      },
    ],
  },
};
