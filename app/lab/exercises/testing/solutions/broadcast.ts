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
  survivors: {},
};
