/** The mutants of the solutions in `register.ts` that pass the check, and why. */

import type { SolutionSet } from "../solution-set.ts";

export const registerSurvivors: SolutionSet["survivors"] = {
  awaiting: [
    {
      why: "The counts start elsewhere or grow by other steps, and keep their order.",
      mutants: [
        "stored: y') ?? { count: [0 → (1)], id: '', value:",
        "stored: y') ?? { count: [0 → (-1)], id: '', value:",
        "stored: { count: 0, id: ['' → 'x'], value: null };",
        "onRequest: t: copy.count + [1 → (2)], id: request.id",
      ],
    },
    {
      why: "Equal timestamps mean equal values, and ties may be broken in either direction.",
      mutants: ["isNewer: b.count && a.id [> → >=] b.id);", "isNewer: b.count && a.id [> → <] b.id);"],
    },
    {
      why: "Only a name or a result that nobody reads has changed.",
      mutants: ["onRequest: ait ask({ type: ['store' → ''], copy }, majori"],
    },
    {
      why: "The ids of rounds are still random.",
      mutants: [
        "ask: m().toString(36)[.slice(2, 8) → ];",
        "ask: ndom().toString([36 → (35)]).slice(2, 8);",
        "ask: tring(36).slice([2 → (3)], 8);",
        "ask: tring(36).slice([2 → (1)], 8);",
        "ask: ng(36).slice(2, [8 → (9)]);",
        "ask: ng(36).slice(2, [8 → (7)]);",
      ],
    },
    {
      why: "The node sends or keeps more than it needs to.",
      mutants: [
        "onTimer: if ([!answers.has(peer) → true]) send(peer, { .",
        "onTimer: if (![answers.has(peer) → false]) send(peer, { .",
        "onMessage: [rounds.delete(id); → ;]",
      ],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: ["onTimer: setTimer(id, [100 → (101)]);", "onTimer: setTimer(id, [100 → (99)]);"],
    },
  ],
  "state machine": [
    {
      why: "The counts start elsewhere or grow by other steps, and keep their order.",
      mutants: [
        "state: ate = { stamp: [[0 → (1)], '', 0], value:",
        "state: ate = { stamp: [[0 → (-1)], '', 0], value:",
        "state: = { stamp: [0, ['' → 'x'], 0], value: nul",
        "state: stamp: [0, '', [0 → (1)]], value: null }",
        "state: stamp: [0, '', [0 → (-1)]], value: null }",
        "onRequest: rations') ?? 0) [+ → -] 1;",
        "onRequest: operations') ?? [0 → (1)]) + 1;",
        "onRequest: operations') ?? [0 → (-1)]) + 1;",
        "onRequest: tions') ?? 0) + [1 → (2)];",
        "onMessage: best.stamp[0] + [1 → (2)], me, op], value",
      ],
    },
    {
      why: "The node sends or keeps more than it needs to.",
      mutants: [
        "onTimer: des) send(node, [phase === 'query' → false] ? { type: phase",
        "onTimer: node, phase === ['query' → ''] ? { type: phase",
      ],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: ["onTimer: setTimer(op, [150 → (151)]);", "onTimer: setTimer(op, [150 → (149)]);"],
    },
    {
      why: "Only a name or a result that nobody reads has changed.",
      mutants: [
        "onMessage: d(from, { type: ['ok' → ''], phase: type, o",
        "onMessage: d(from, { type: ['ok' → ''], phase: type, o #2",
      ],
    },
    {
      why: "Equal timestamps mean equal values, and ties may be broken in either direction.",
      mutants: [
        "onMessage: p, state.stamp) [> → >=] 0) state = mess",
        "onMessage: state.stamp) > [0 → (-1)]) state = messag",
        "onMessage: mp, best.stamp) [> → >=] 0)) operation.b",
        "onMessage: , best.stamp) > [0 → (-1)])) operation.bes",
      ],
    },
    {
      why: "The work is done later or in another order, and still in time.",
      mutants: ["onMessage: operation.heard.[push → unshift](from);", "onMessage: [onTimer(op); → ;]"],
    },
  ],
  queueing: [
    {
      why: "Equal timestamps mean equal values, and ties may be broken in either direction.",
      mutants: ["Replica: py && copy.time [> → >=] this.copy.time)"],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: [
        "Round: waitMs = [30 → (31)];",
        "Round: waitMs = [30 → (29)];",
        "Round: itMs = Math.min([2 * this.waitMs, 600 → 600, 2 * this.waitMs])));",
        "Round: (this.waitMs = [Math.min(2 …waitMs, 600) → (600)]));",
        "Round: Ms = Math.min(2 [* → +] this.waitMs, 60",
        "Round: itMs = Math.min([2 → (3)] * this.waitMs,",
        "Round: itMs = Math.min([2 → (1)] * this.waitMs,",
        "Round: * this.waitMs, [600 → (601)])));",
        "Round: * this.waitMs, [600 → (599)])));",
      ],
    },
    {
      why: "The change has no effect on any value that occurs.",
      mutants: [
        "Round: ffer', this.id, [this.copy ?? null → this.copy]]));",
        "serve: .floor(Math.max([copies[0].t…ca.copy.time → replica.cop…pies[0].time]) / 10) + 1;",
        "serve: nt = Math.floor([Math.max(co…a.copy.time) → (copies[0].time)] / 10) + 1;",
        "serve: * count + nodes.[indexOf → lastIndexOf](me), value });",
      ],
    },
    {
      why: "Only a name or a result that nobody reads has changed.",
      mutants: [
        "Round: setTimer(['retry' → ''], (this.waitMs =",
        "serve: reply(id, ['ok' → '']);",
        "onMessage: r') send(from, [['copy' → ''], id, replica.of",
      ],
    },
    {
      why: "The node sends or keeps more than it needs to.",
      mutants: [
        "Round: [clearTimer('retry'); → ;]",
        "Round: clearTimer(['retry' → '']);",
        "serve: if ([copies[0].t….at(-1).time → true]) await exchange",
      ],
    },
    {
      why: "The counts start elsewhere or grow by other steps, and keep their order.",
      mutants: [
        "serve: st count = Math.[floor → ceil](Math.max(copies",
        "serve: ca.copy.time) / [10 → (9)]) + 1;",
        "serve: y.time) / 10) + [1 → (2)];",
        "serve: xchange({ time: [10 → (11)] * count + nodes",
      ],
    },
    {
      why: "Wrong, but rarely: timestamps collide only after four writes that overlap in one particular way.",
      mutants: ["serve: const count = [Math.floor(….time) / 10) → (Math.max(c….time) / 10)] + 1;"],
    },
  ],
  ticking: [
    {
      why: "The counts start elsewhere or grow by other steps, and keep their order.",
      mutants: [
        "load: sk.get('r') || [[0 → (1)], ''];",
        "load: sk.get('r') || [[0 → (-1)], ''];",
        "onMessage: ') absorb([Math.[max → min](load()[0] + 1,",
        "onMessage: write') absorb([[Math.max(lo… Date.now()) → (load()[0] + 1)], w.request.valu",
        "onMessage: max(load()[0] + [1 → (2)], Date.now()), w",
      ],
    },
    {
      why: "Equal timestamps mean equal values, and ties may be broken in either direction.",
      mutants: ["absorb: n == m && value [> → >=] mine)) disk.set", "absorb: n == m && value [> → <] mine)) disk.set"],
    },
    {
      why: "Only a name or a result that nobody reads has changed.",
      mutants: ["onStart: setTimer(['tick' → ''], 70);", "onMessage: w.request.id + ['!' → ''], votes: new Set"],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: ["onStart: etTimer('tick', [70 → (71)]);", "onStart: etTimer('tick', [70 → (69)]);"],
    },
    {
      why: "The node sends or keeps more than it needs to.",
      mutants: ["onTimer: if ([waiting.length → true]) for (const pee"],
    },
    {
      why: "The work is done later or in another order, and still in time.",
      mutants: [
        "onRequest: waiting.[push → unshift]({ request, tag:",
        "onMessage: for (const w of [waiting.fil…udes(w.tag)) → [...waiting….slice(0, 2)]) {",
      ],
    },
    {
      why: "The change has no effect on any value that occurs.",
      mutants: ["onMessage: bsorb([Math.max([load()[0] +…, Date.now() → Date.now(),…oad()[0] + 1]), w.request.val"],
    },
  ],
};
