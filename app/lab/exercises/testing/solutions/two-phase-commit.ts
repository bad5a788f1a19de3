/** Example solutions of the exercise on two-phase commit. They are model-written and model-labelled. */

import { type SolutionSet, edited } from "../solution-set.ts";

const REFERENCE = `const voting = new Map();
const unconfirmed = new Map();
let clients = [];

function onStart() {
  if (me === "A") for (const tx of disk.keys()) finish(tx, disk.get(tx).outcome ?? "abort");
}

function onRequest(request) {
  const { tx } = request;
  const saved = disk.get(tx);
  if (saved?.outcome) return reply(request, saved.outcome);
  clients.push(request);
  if (voting.has(tx)) return;
  disk.set(tx, {});
  voting.set(tx, new Set());
  for (const node of nodes) send(node, { type: "prepare", tx });
  setTimer(tx, 500);
}

function finish(tx, outcome) {
  disk.set(tx, { outcome });
  voting.delete(tx);
  unconfirmed.set(tx, new Set(nodes));
  for (const client of clients) if (client.tx === tx) reply(client, outcome);
  clients = clients.filter((client) => client.tx !== tx);
  onTimer(tx);
}

function onTimer(tx) {
  if (voting.has(tx)) return finish(tx, "abort");
  for (const node of unconfirmed.get(tx)) send(node, { type: "decide", tx, ...disk.get(tx) });
  if (unconfirmed.get(tx).size) setTimer(tx, 200);
}

function onMessage(from, { type, tx, yes, outcome }) {
  if (type === "prepare" && !disk.get(tx)?.outcome) {
    send(from, { type: "vote", tx, yes: prepare(tx) });
  }
  if (type === "vote" && voting.has(tx)) {
    if (!yes) finish(tx, "abort");
    else if (voting.get(tx).add(from).size === nodes.length) finish(tx, "commit");
  }
  if (type === "decide") {
    if (me !== "A") disk.set(tx, { outcome });
    decide(tx, outcome);
    send(from, { type: "done", tx });
  }
  if (type === "done") unconfirmed.get(tx)?.delete(from);
}
`;

const PRESUMED_ABORT = `const open = new Map();
function onStart() { onTimer(); }
function onTimer() {
  for (const k of disk.keys()) if (k[0] === "?") send("A", ["query", k.slice(1)]);
  for (const [tx, t] of open) if (Date.now() > t.due) end(tx, "abort");
  setTimer("tick", 150);
}
function end(tx, outcome) {
  disk.set("!" + tx, outcome);
  open.get(tx)?.clients.forEach((r) => reply(r, outcome));
  open.delete(tx);
}
function onRequest(r) {
  if (disk.get("!" + r.tx)) return reply(r, disk.get("!" + r.tx));
  if (!open.has(r.tx)) open.set(r.tx, { clients: [], yes: new Set(), due: Date.now() + 400 });
  open.get(r.tx).clients.push(r);
  nodes.forEach((n) => send(n, ["prepare", r.tx]));
}
function onMessage(from, [kind, tx, x]) {
  if (kind === "prepare") { disk.set("?" + tx, 1); send("A", ["vote", tx, prepare(tx)]); }
  if (kind === "vote" && open.has(tx) && (!x || open.get(tx).yes.add(from).size === nodes.length))
    end(tx, x ? "commit" : "abort");
  if (kind === "query" && !open.has(tx)) {
    if (!disk.get("!" + tx)) end(tx, "abort");
    send(from, ["outcome", tx, disk.get("!" + tx) ?? "abort"]);
  }
  if (kind === "outcome") { decide(tx, x); disk.delete("?" + tx); }
}
`;

const ASYNC_NEVER_TIMES_OUT = `const calls = new Map();
function call(to, body) {
  const id = crypto.randomUUID();
  return new Promise((resolve) => { calls.set(id, { to, body, resolve }); onTimer(id); });
}
function onTimer(id) {
  const c = calls.get(id);
  if (c) { send(c.to, { id, body: c.body }); setTimer(id, 250); }
}
function onMessage(from, { id, body, result }) {
  if (body) return send(from, { id, result: serve(body) ?? null });
  calls.get(id)?.resolve(result);
  calls.delete(id);
}
const runs = {};
function serve({ tx, outcome }) {
  if (outcome) { disk.set("d" + tx, true); return decide(tx, outcome); }
  return disk.get("d" + tx) ? false : prepare(tx);
}
async function run(tx) {
  let outcome = disk.get("t" + tx);
  if (!outcome) {
    disk.set("t" + tx, "");
    const votes = await Promise.all(nodes.map((n) => call(n, { tx })));
    disk.set("t" + tx, outcome = votes.every(Boolean) ? "commit" : "abort");
  }
  nodes.forEach((n) => call(n, { tx, outcome }));
  return outcome;
}
function onStart() { for (const k of disk.keys()) if (k[0] === "t") runs[k.slice(1)] = run(k.slice(1)); }
async function onRequest(r) { reply(r, await (runs[r.tx] ??= run(r.tx))); }
`;

export const twoPhaseCommitSolutions: SolutionSet = {
  styles: { reference: REFERENCE, "presumed abort": PRESUMED_ABORT, "async never times out": ASYNC_NEVER_TIMES_OUT },
  wrong: {},
  subtle: {
    // A commits, restarts, and announces abort.
    "aborts all on restart": edited(
      REFERENCE,
      '  if (me === "A") for (const tx of disk.keys()) finish(tx, disk.get(tx).outcome ?? "abort");\n',
      '  if (me === "A") for (const tx of disk.keys()) finish(tx, "abort");\n',
    ),
    // B votes yes, is cut off and aborts; A commits.
    "aborts alone after voting yes": edited(
      REFERENCE,
      `function onTimer(tx) {
  if (voting.has(tx)) return finish(tx, "abort");
`,
      `function onTimer(tx) {
  if (me !== "A") return disk.get(tx) || decide(tx, "abort");
  if (voting.has(tx)) return finish(tx, "abort");
`,
      `    send(from, { type: "vote", tx, yes: prepare(tx) });
  }
`,
      `    send(from, { type: "vote", tx, yes: prepare(tx) });
    if (me !== "A") setTimer(tx, 2000);
  }
`,
    ),
    // B votes yes; the outcome is lost; B never decides.
    "announces once": edited(REFERENCE, "  if (unconfirmed.get(tx).size) setTimer(tx, 200);\n", "  clearTimer(tx);\n"),
    // The no of C is lost; A commits.
    "commits on timeout": edited(
      REFERENCE,
      '  if (voting.has(tx)) return finish(tx, "abort");\n',
      '  if (voting.has(tx)) return finish(tx, "commit");\n',
    ),
    // B confirms, crashes before decide, and is never told again.
    "confirms before deciding": edited(
      REFERENCE,
      `    if (me !== "A") disk.set(tx, { outcome });
    decide(tx, outcome);
    send(from, { type: "done", tx });
  }
`,
      `    if (me !== "A") disk.set(tx, { outcome });
    send(from, { type: "done", tx });
    decide(tx, outcome);
  }
`,
    ),
    // The yes of B arrives twice before the no of C: A commits.
    "counts duplicate votes": edited(
      REFERENCE,
      "  voting.set(tx, new Set());\n",
      "  voting.set(tx, []);\n",
      '    else if (voting.get(tx).add(from).size === nodes.length) finish(tx, "commit");\n',
      '    else if (voting.get(tx).push(from) === nodes.length) finish(tx, "commit");\n',
    ),
    // A restarts and tells B abort; the client retries and A commits.
    "does not save presumed abort": edited(PRESUMED_ABORT, '    if (!disk.get("!" + tx)) end(tx, "abort");\n', ""),
    // B crashes just after prepare; A aborts; B never asks or decides.
    "prepares before saving": edited(
      PRESUMED_ABORT,
      '  if (kind === "prepare") { disk.set("?" + tx, 1); send("A", ["vote", tx, prepare(tx)]); }\n',
      '  if (kind === "prepare") { x = prepare(tx); disk.set("?" + tx, 1); send("A", ["vote", tx, x]); }\n',
    ),
    // A replies commit, crashes before saving, and aborts on restart.
    "replies before saving": edited(
      REFERENCE,
      `function finish(tx, outcome) {
  disk.set(tx, { outcome });
  voting.delete(tx);
`,
      `function finish(tx, outcome) {
  voting.delete(tx);
`,
      `  clients = clients.filter((client) => client.tx !== tx);
  onTimer(tx);
`,
      `  clients = clients.filter((client) => client.tx !== tx);
  disk.set(tx, { outcome });
  onTimer(tx);
`,
    ),
  },
  survivors: {},
};
