/** Example solutions of the exercise "broadcast". The first is the reference for its costs. */

import { type SolutionSet, edited } from "../solution-set.ts";

const ACKS = `const values = new Set();
const waiting = new Map();

function onRequest(request) {
  if (request.type === "read") return reply(request, [...values]);
  values.add(request.value);
  waiting.set(request.value, new Set(peers));
  onTimer(request.value);
  reply(request);
}

function onTimer(value) {
  for (const peer of waiting.get(value)) send(peer, { type: "value", value });
  if (waiting.get(value).size > 0) setTimer(value, 200);
}

function onMessage(from, { type, value }) {
  if (type === "ack") return waiting.get(value).delete(from);
  values.add(value);
  send(from, { type: "ack", value });
}`;

const GOSSIP = `let known = [];

function onStart() {
  setTimer("gossip", 250);
}

function onTimer() {
  for (const peer of peers) send(peer, known);
  setTimer("gossip", 250);
}

function onMessage(from, values) {
  known = [...new Set([...known, ...values])];
}

function onRequest(request) {
  if (request.type === "broadcast") known.push(request.value);
  reply(request, known);
}`;

const BATCHES = `class Link {
  unconfirmed = new Set();
  constructor(peer) {
    this.peer = peer;
  }
  flush() {
    if (this.unconfirmed.size > 0) send(this.peer, { type: "batch", values: [...this.unconfirmed] });
  }
}
const links = new Map(peers.map((peer) => [peer, new Link(peer)]));
const log = [];
const onStart = () => setTimer("flush", 300);

function onTimer() {
  links.forEach((link) => link.flush());
  onStart();
}

function onRequest(request) {
  if (request.type === "read") return reply(request, log);
  log.push(request.value);
  links.forEach((link) => link.unconfirmed.add(request.value));
  reply(request);
}

function onMessage(from, { type, values }) {
  if (type === "got") return values.forEach((value) => links.get(from).unconfirmed.delete(value));
  log.push(...values.filter((value) => !log.includes(value)));
  send(from, { type: "got", values });
}`;

const RELAY = `const seen = {};
const acked = new Set();
const sleepers = [];
const sleep = (ms) => new Promise((wake) => setTimer(sleepers.push(wake) - 1, ms));
const onTimer = (index) => sleepers[index]();

async function deliver(peer, value) {
  for (let ms = 50; !acked.has(peer + value); ms = Math.min(2 * ms, 2000)) {
    send(peer, { value });
    await sleep(ms);
  }
}

function learn(value, from) {
  if (seen[value]) return;
  seen[value] = true;
  for (const peer of peers) if (peer !== from) deliver(peer, value);
}

function onRequest(request) {
  if (request.type === "broadcast") learn(request.value, me);
  reply(request.id, Object.keys(seen));
}

function onMessage(from, message) {
  if (message.ack) return acked.add(from + message.ack);
  send(from, { ack: message.value });
  learn(message.value, from);
}`;

const LACKS = /still lacks "\w+"/;
const ACK = `send(from, { type: "ack", value });`;

export const broadcastSolutions: SolutionSet = {
  styles: { acknowledgements: ACKS, gossip: GOSSIP, "batches with classes": BATCHES, "relays with async": RELAY },
  wrong: {
    "gives up after ten tries": [
      edited(RELAY, "let ms = 50; !acked", "let ms = 50, tries = 0; tries++ < 10 && !acked"),
      LACKS,
    ],
    "doubles its pause without limit": [edited(RELAY, "Math.min", "Math.max"), LACKS],
    "stops at the first acknowledgement": [edited(ACKS, ".delete(from)", ".clear()"), LACKS],
    "takes an acknowledgement for the whole batch": [
      edited(
        BATCHES,
        "values.forEach((value) => links.get(from).unconfirmed.delete(value))",
        "links.get(from).unconfirmed.clear()",
      ),
      LACKS,
    ],
    "uses one timer for all values": [
      edited(
        edited(ACKS, "setTimer(value, 200)", `(latest = value), setTimer("retry", 200)`),
        "function onTimer(value) {",
        `let latest;\nfunction onTimer(value) {\n  if (value === "retry") value = latest;`,
      ),
      LACKS,
    ],
    "gossips only the latest ten values": [edited(GOSSIP, "send(peer, known)", "send(peer, known.slice(-10))"), LACKS],
    "replies only when all peers have confirmed": [
      edited(
        edited(
          ACKS,
          "onTimer(request.value);\n  reply(request);",
          "waiting.set(`? ${request.value}`, request);\n  onTimer(request.value);",
        ),
        "setTimer(value, 200);",
        "setTimer(value, 200);\n  else reply(waiting.get(`? ${value}`));",
      ),
      /did not reply/,
    ],
    "lists a duplicate twice": [edited(BATCHES, ".filter((value) => !log.includes(value))", ""), /lists "\w+" twice/],
    "acknowledges only new values": [
      edited(ACKS, `values.add(value);\n  ${ACK}`, `if (!values.has(value)) ${ACK}\n  values.add(value);`),
      /still sends . more than 50 messages/,
    ],
    "repeats each value for ever": [edited(ACKS, ACK, ""), /budget is 60|more than 50 messages/],
    "forwards whatever it receives": [
      edited(RELAY, "if (seen[value]) return;", "acked.clear();"),
      /flood|handlers|more than 50/,
    ],
  },
  survivors: {
    acknowledgements: [
      {
        why: "The other peers get their turn once the first two have confirmed.",
        mutants: ["onTimer: (const peer of [waiting.get(value) → [...waiting….slice(0, 2)]) send(peer, { t"],
      },
      { why: "Nothing depends on this name.", mutants: ["onTimer: d(peer, { type: ['value' → ''], value });"] },
      {
        why: "The timer goes on, but sends nothing.",
        mutants: [
          "onTimer: if ([waiting.get…ue).size > 0 → true]) setTimer(value",
          "onTimer: get(value).size [> → >=] 0) setTimer(val",
          "onTimer: t(value).size > [0 → (-1)]) setTimer(value",
        ],
      },
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: ["onTimer: setTimer(value, [200 → (201)]);", "onTimer: setTimer(value, [200 → (199)]);"],
      },
    ],
    gossip: [
      {
        why: "Nothing depends on this name.",
        mutants: ["onStart: setTimer(['gossip' → ''], 250);", "onTimer: setTimer(['gossip' → ''], 250);"],
      },
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: [
          "onStart: Timer('gossip', [250 → (251)]);",
          "onStart: Timer('gossip', [250 → (249)]);",
          "onTimer: Timer('gossip', [250 → (251)]);",
          "onTimer: Timer('gossip', [250 → (249)]);",
        ],
      },
      {
        why: "A read may list the values in any order.",
        mutants: ["onRequest: oadcast') known.[push → unshift](request.value);"],
      },
    ],
    "batches with classes": [
      {
        why: "An empty batch is harmless, and within the budget.",
        mutants: [
          "Link: if ([this.unconf…med.size > 0 → true]) send(this.peer",
          "Link: nconfirmed.size [> → >=] 0) send(this.pe",
          "Link: onfirmed.size > [0 → (-1)]) send(this.peer",
        ],
      },
      {
        why: "Nothing depends on this name.",
        mutants: [
          "Link: s.peer, { type: ['batch' → ''], values: [...th",
          "onStart: () => setTimer(['flush' → ''], 300);",
        ],
      },
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: ["onStart: tTimer('flush', [300 → (301)]);", "onStart: tTimer('flush', [300 → (299)]);"],
      },
      {
        why: "A read may list the values in any order.",
        mutants: ["onRequest: log.[push → unshift](request.value);", "onMessage: log.[push → unshift](...values.filte"],
      },
      {
        why: "Without acknowledgements the batches become gossip, which is within the budget.",
        mutants: ["onMessage: [send(from, …, values }); → ;]"],
      },
    ],
    "relays with async": [
      {
        why: "The pauses change, but stay far below five seconds.",
        mutants: [
          "deliver: for (let ms = [50 → (51)]; !acked.has(pee",
          "deliver: for (let ms = [50 → (49)]; !acked.has(pee",
          "deliver: ; ms = Math.min([2 * ms, 2000 → 2000, 2 * ms])) {",
          "deliver: + value); ms = [Math.min(2 * ms, 2000) → (2000)]) {",
          "deliver: ms = Math.min(2 [* → +] ms, 2000)) {",
          "deliver: ; ms = Math.min([2 → (3)] * ms, 2000)) {",
          "deliver: ; ms = Math.min([2 → (1)] * ms, 2000)) {",
          "deliver: ath.min(2 * ms, [2000 → (2001)])) {",
          "deliver: ath.min(2 * ms, [2000 → (1999)])) {",
        ],
      },
      {
        why: "Sending a value back to its sender is harmless, and within the budget.",
        mutants: ["learn: r of peers) if ([peer !== from → true]) deliver(peer,"],
      },
    ],
  },
};
