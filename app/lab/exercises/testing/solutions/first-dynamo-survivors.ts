/** The mutants of the solutions in `small-dynamo.ts` that pass the check, and why. */

import type { SolutionSet } from "../solution-set.ts";

export const firstDynamoSurvivors: SolutionSet["survivors"] = {
  "vector clocks": [
    {
      why: "The change has no effect on any value that occurs.",
      mutants: [
        "includes: very((node) => ([a[node] ?? 0 → a[node]]) >= b[node]);",
        "includes: => (a[node] ?? [0 → (-1)]) >= b[node]);",
        "finishGet: ode] = Math.max([context[nod… clock[node] → clock[node]…t[node] ?? 0]);",
        "finishGet: ontext[node] ?? [0 → (1)], clock[node]);",
        "finishGet: ontext[node] ?? [0 → (-1)], clock[node]);",
        "onMessage: if ([type === 'stored' → true]) disk.set('hint",
        "onMessage: if ([type === 'loaded' → true]) finishGet(id,",
      ],
    },
    {
      why: "The counts start elsewhere or grow by other steps, and keep their order.",
      mutants: ["put: get('count') ?? [0 → (1)]) + 1;", "put: count') ?? 0) + [1 → (2)];"],
    },
    {
      why: "The work is done later or in another order, and still in time.",
      mutants: [
        "put: if ([owner === me → false]) store(key, ver",
        "put: else added.[push → unshift]({ owner, id, ke",
        "handOff: r, ...hint } of [due → [...due].slice(0, 2)]) send(owner, {",
      ],
    },
    {
      why: "The node sends or keeps more than it needs to.",
      mutants: [
        "handOff: if ([due.length > 0 → true]) setTimer('hand",
        "handOff: if (due.length [> → >=] 0) setTimer('ha",
        "handOff: f (due.length > [0 → (-1)]) setTimer('hand",
      ],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: [
        "handOff: imer('handoff', [200 → (201)]);",
        "handOff: imer('handoff', [200 → (199)]);",
        "onRequest: setTimer(id, [100 → (101)]);",
        "onRequest: setTimer(id, [100 → (99)]);",
      ],
    },
    {
      why: "In the calm, any owner can answer a get, and a node’s message to itself always arrives.",
      mutants: [
        "onRequest: if ([owners(key).includes(me) → false]) return finishG",
        "onRequest: (const owner of [owners(key) → [...owners(…y)].slice(1)]) send(owner, {",
        "onRequest: (const owner of [owners(key) → [...owners(…slice(0, -1)]) send(owner, {",
        "onRequest: (const owner of [owners(key) → [...owners(….slice(0, 2)]) send(owner, {",
      ],
    },
  ],
  dotted: [
    {
      why: "The change has no effect on any value that occurs.",
      mutants: [
        "Siblings: s.seen[node] ?? [0 → (-1)]) || this.live.s",
        "Siblings: s.seen[node] ?? [0 → (-1)]));",
        "Siblings: ode] = Math.max([seen[node] ?? 0, count → count, seen[node] ?? 0]);",
        "Siblings: x(seen[node] ?? [0 → (1)], count);",
        "Siblings: x(seen[node] ?? [0 → (-1)], count);",
        "push: while ([due.length … isCurrent() → due.length > 0]) {",
        "push: e (due.length > [0 → (1)] && isCurrent())",
        "push: if ([due.length … isCurrent() → isCurrent()] && !owners(key)",
        "push: (due.length > 0 [|| → &&] !isCurrent()) r",
        "push: else if ([due.length …!isCurrent() → due.length > 0]) return push(ke",
        "push: else if ([due.length …!isCurrent() → !isCurrent()]) return push(ke",
        "push: if (due.length [> → <] 0 || !isCurrent",
        "push: f (due.length > [0 → (1)] || !isCurrent()",
      ],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: ["call: setTimer(id, [120 → (121)]);", "call: setTimer(id, [120 → (119)]);"],
    },
    {
      why: "The node sends or keeps more than it needs to.",
      mutants: [
        "onTimer: [clearTimer(id); → ;]",
        "onTimer: [listeners.delete(id); → ;]",
        "push: ue = owners(key)[.filter((ow…wner !== me) → ];",
        "push: e.length > 0 || [! → ]isCurrent()) ret",
        "onMessage: if ([type === 'join' → true]) disk.set(key,",
        "onMessage: ult', id, data: [type === 'join' → false] ? {} : Siblings",
        "onMessage: data: type === ['join' → ''] ? {} : Siblings",
      ],
    },
    {
      why: "Only a name or a result that nobody reads has changed.",
      mutants: ["onRequest: (owner, { type: ['read' → ''], key })));", "onRequest: reply(request, [true → false]);"],
    },
    {
      why: "The dots are numbered or named in another way, and stay unique.",
      mutants: [
        "onRequest: isk.get('#') ?? [0 → (1)]) + 1);",
        "onRequest: et('#') ?? 0) + [1 → (2)]);",
        "onRequest: const actor = [owners(key).includes(me) → false] ? me : me + dis",
      ],
    },
    {
      why: "A node’s later put then replaces its earlier ones, which the task allows.",
      mutants: [
        "onRequest: const actor = [owners(key).includes(me) → true] ? me : me + dis",
        "onRequest: : me + disk.get(['#' → '']);",
      ],
    },
  ],
  gossiping: [
    {
      why: "The ids of replaced puts travel with the state, so the context need not repeat them.",
      mutants: ["answer: ues), context: [[...dead, → ] ...Object.keys("],
    },
    {
      why: "In the calm, any owner can answer a get.",
      mutants: ["onRequest: Math.random() * [3 → (2)])], { type: 'rea"],
    },
    {
      why: "A timer or a retry has another length, which is still short enough.",
      mutants: [
        "onRequest: setTimer(id, [400 → (401)]);",
        "onRequest: setTimer(id, [400 → (399)]);",
        "onStart: setTimer(0, [250 → (251)]);",
        "onStart: setTimer(0, [250 → (249)]);",
      ],
    },
    {
      why: "The change has no effect on any value that occurs.",
      mutants: [
        "onTimer: (asked[name] ?? ['' → 'x']) ?? EMPTY);",
        "onTimer: y)[(owners(key).[indexOf → lastIndexOf](me) + 1) % 3];",
      ],
    },
    {
      why: "The owners gossip in the other direction.",
      mutants: ["onTimer: ).indexOf(me) + [1 → (2)]) % 3];"],
    },
  ],
};
