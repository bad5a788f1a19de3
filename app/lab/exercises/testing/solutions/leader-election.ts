/** Example solutions of the exercise on leader election. They are model-written and model-labelled. */

import { type SolutionSet, edited } from "../solution-set.ts";

const REFERENCE = `let { term, vote } = disk.get("state") ?? { term: 0, vote: null };
let leader = null;
let votes = null;
const save = () => disk.set("state", { term, vote });
const wait = () => setTimer("election", 300 + Math.random() * 300);

function onStart() {
  wait();
}

function heartbeat() {
  if (leader !== me) return;
  for (const peer of peers) send(peer, { type: "heartbeat", term });
  setTimer("heartbeat", 100);
}

function onTimer(name) {
  if (name === "heartbeat") return heartbeat();
  wait();
  if (leader === me) return;
  [term, vote, leader] = [term + 1, me, null];
  save();
  votes = new Set([me]);
  for (const peer of peers) send(peer, { type: "ask", term });
}

function onMessage(from, m) {
  if (m.term > term) {
    [term, vote, leader, votes] = [m.term, null, null, null];
    save();
  }
  if (m.term < term) return send(from, { type: "stale", term });
  if (m.type === "ask" && (vote ?? from) === from) {
    vote = from;
    save();
    send(from, { type: "vote", term });
    wait();
  }
  if (m.type === "vote" && votes && votes.add(from).size > nodes.length / 2) {
    [leader, votes] = [me, null];
    elected(term);
    heartbeat();
  }
  if (m.type === "heartbeat") {
    [leader, votes] = [from, null];
    wait();
  }
}

function onRequest(request) {
  reply(request, leader);
}
`;

const TICK_GOSSIP = `let s = disk.get("s") ?? { term: 0, vote: null }, leader = null, due;
const seen = {};
function rest() { due = Date.now() + 500 + Math.random() * 500; }
function enter(term, vote) { disk.set("s", s = { term, vote }); leader = null; rest(); }
function onStart() { rest(); onTimer(); }
function onTimer() {
  if (leader !== me && Date.now() >= due) enter(s.term + 1, me);
  for (const p of peers) send(p, { ...s, leads: leader === me });
  setTimer("tick", 60);
}
function onMessage(from, m) {
  if (m.term > s.term) enter(m.term, m.vote);
  if (m.term !== s.term) return;
  if (m.leads) { leader = from; rest(); }
  if (m.vote !== me || s.vote !== me || leader) return;
  seen[from] = m.term;
  if (2 * (1 + peers.filter((p) => seen[p] === s.term).length) <= nodes.length) return;
  leader = me;
  elected(s.term);
}
function onRequest(request) {
  reply(request, leader);
}
`;

const ASYNC_OWNED_TERMS = `let term = disk.get("term") ?? 0, leader = null, heard = false, wake, count;
const sleep = (ms) => new Promise((r) => { wake = r; setTimer("sleep", ms); });
function onTimer() { wake(); }
function onStart() { loop(); }
async function loop() {
  for (;;) {
    heard = false;
    await sleep(leader === me ? 100 : 400 + Math.random() * 400);
    if (leader === me) peers.forEach((p) => send(p, ["beat", term]));
    else if (!heard) campaign();
  }
}
function campaign() {
  do term++; while ([...nodes].sort()[term % nodes.length] !== me);
  disk.set("term", term);
  leader = null;
  const yes = new Set([me]);
  count = (from) => {
    if (yes.add(from).size * 2 <= nodes.length) return;
    count = null; leader = me; elected(term); wake();
  };
  peers.forEach((p) => send(p, ["ask", term]));
}
function onMessage(from, [kind, t]) {
  if (t < term) return send(from, ["old", term]);
  if (t > term) { disk.set("term", term = t); leader = count = null; }
  heard = true;
  if (kind === "ask") send(from, ["yes", t]);
  if (kind === "yes") count?.(from);
  if (kind === "beat") leader = from;
}
function onRequest(request) {
  reply(request, leader);
}
`;

export const leaderElectionSolutions: SolutionSet = {
  styles: { reference: REFERENCE, "tick gossip": TICK_GOSSIP, "async owned terms": ASYNC_OWNED_TERMS },
  wrong: {},
  subtle: {
    // B sends A its vote, crashes before saving, votes for C: both win.
    "answers before saving": edited(
      REFERENCE,
      `    vote = from;
    save();
    send(from, { type: "vote", term });
    wait();
`,
      `    vote = from;
    send(from, { type: "vote", term });
    save();
    wait();
`,
    ),
    // Of five nodes only B votes for A; it arrives twice and A wins.
    "counts duplicate votes": edited(
      REFERENCE,
      "  votes = new Set([me]);\n",
      "  votes = [me];\n",
      '  if (m.type === "vote" && votes && votes.add(from).size > nodes.length / 2) {\n',
      '  if (m.type === "vote" && votes && votes.push(from) > nodes.length / 2) {\n',
    ),
    // B votes A in term 1, C in term 2; the late vote lets A win term 2 too.
    "counts old votes": edited(
      REFERENCE,
      '  if (m.term < term) return send(from, { type: "stale", term });\n',
      '  if (m.term < term && m.type !== "vote") return send(from, { type: "stale", term });\n',
    ),
    // B votes for A, restarts, votes for C: both win term 1.
    "does not save its vote": edited(
      REFERENCE,
      'const save = () => disk.set("state", { term, vote });\n',
      'const save = () => disk.set("state", { term, vote: null });\n',
    ),
    // B votes A, hears its heartbeat, then grants a late ask of C in that term.
    "heartbeat clears vote": edited(
      REFERENCE,
      "    [leader, votes] = [from, null];\n",
      "    [leader, votes, vote] = [from, null, null];\n",
    ),
    // C is lost at the start: nobody wins.
    "needs all votes": edited(
      REFERENCE,
      '  if (m.type === "vote" && votes && votes.add(from).size > nodes.length / 2) {\n',
      '  if (m.type === "vote" && votes && votes.add(from).size === nodes.length) {\n',
    ),
    // A wins term 1; B and C restart; B wins term 1.
    "saves nothing": edited(
      REFERENCE,
      'const save = () => disk.set("state", { term, vote });\n',
      "const save = () => {};\n",
    ),
    // Without faults, followers time out and elect for ever.
    "sends one heartbeat": edited(REFERENCE, '  setTimer("heartbeat", 100);\n', ""),
    // Four nodes split AB and CD: A and C win term 1.
    "wins with half": edited(
      REFERENCE,
      '  if (m.type === "vote" && votes && votes.add(from).size > nodes.length / 2) {\n',
      '  if (m.type === "vote" && votes && votes.add(from).size >= nodes.length / 2) {\n',
    ),
  },
  survivors: {},
};
