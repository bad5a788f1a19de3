/** The globals that a student's node can use. They check their arguments, and collect the effects of one handler. */

import { listed } from "../../../shared/words.ts";
import type { Judging } from "../exercise.ts";
import { type Solution, quote } from "../sandbox/solution.ts";
import type { ExpectedReply, NodeFunction } from "./problem.ts";
import { nodeShortcuts } from "./shortcuts.ts";

const VALUE_LENGTH_MAX = 20_000;
const EFFECTS_MAX = 2_000;
const DISK_KEYS_MAX = 2_000;

export type TimerName = string | number;

export type Effect = { readonly printed: readonly string[] } & (
  | { readonly kind: "send"; readonly to: string; readonly message: unknown; readonly json: string }
  | { readonly kind: "report"; readonly name: string; readonly args: readonly unknown[]; readonly result: unknown }
  | { readonly kind: "reply"; readonly id: string; readonly result: unknown }
  /** Values are JSON, and undefined stands for an absent key. */
  | {
      readonly kind: "disk";
      readonly key: string;
      readonly value: string | undefined;
    }
  | { readonly kind: "timer"; readonly name: TimerName; readonly ms: number | undefined }
);

/** One node's copy of the student's code. It serves one history after another. */
export class Machine {
  readonly name: string;
  readonly solution: Solution;
  /** A write changes the disk at once, so that the handler can read it back. */
  readonly disk = new Map<string, string>();
  /** The requests that this node has received, with the number of replies that it may still give. */
  readonly requests = new Map<string, { readonly expected: ExpectedReply | undefined; repliesLeft: number }>();
  /** What the running handler has done so far. */
  effects: Effect[] = [];
  readonly #nodes: readonly string[];

  constructor(
    judging: Judging,
    name: string,
    nodes: readonly string[],
    functions: Readonly<Record<string, NodeFunction>> = {},
  ) {
    this.name = name;
    this.#nodes = nodes;
    const offer =
      (called: string, own: NodeFunction) =>
      (...args: unknown[]) => {
        const result = own.run?.(args, name, nodes);
        if (own.isReported === true) this.#add({ kind: "report", name: called, args, result });
        return result;
      };
    this.solution = judging.compile({
      shortcuts: nodeShortcuts,
      constants: { me: name, nodes, peers: nodes.filter((node) => node !== name) },
      functions: {
        ...Object.fromEntries(Object.entries(functions).map(([called, own]) => [called, offer(called, own)])),
        send: (to, message) => this.#send(to, message),
        reply: (request, result) => this.#reply(request, result),
        setTimer: (timer, ms) => this.#setTimer(nameOf("setTimer", timer), ms),
        clearTimer: (timer) => this.#add({ kind: "timer", name: nameOf("clearTimer", timer), ms: undefined }),
        "disk.get": (key) => {
          const value = this.disk.get(String(nameOf("disk.get", key)));
          return value === undefined ? undefined : (JSON.parse(value) as unknown);
        },
        "disk.set": (key, value) => this.#write(String(nameOf("disk.set", key)), jsonOf("disk.set", "value", value)),
        "disk.delete": (key) => this.#write(String(nameOf("disk.delete", key)), undefined),
        "disk.keys": () => [...this.disk.keys()],
      },
    });
  }

  #send(to: unknown, message: unknown): void {
    if (typeof to !== "string" || !this.#nodes.includes(to))
      throw new TypeError(`send was given ${quote(to ?? null)} as the node, but the nodes are ${listed(this.#nodes)}`);
    this.#add({ kind: "send", to, message, json: jsonOf("send", "message", message) });
  }

  #reply(request: unknown, result: unknown): void {
    const id = typeof request === "object" && request !== null && "id" in request ? request.id : request;
    const received = typeof id === "string" ? this.requests.get(id) : undefined;
    if (typeof id !== "string" || received === undefined)
      throw new TypeError(`reply needs a request that this node received, but was given ${quote(request ?? null)}`);
    if (received.repliesLeft === 0) throw new Error(`reply was called a second time for the request "${id}"`);
    if (received.expected?.test(result) === false) {
      const given = result === undefined ? "no result" : quote(result);
      throw new TypeError(`reply needs ${received.expected.words} for this request, but was given ${given}`);
    }
    received.repliesLeft--;
    this.#add({ kind: "reply", id, result });
  }

  #setTimer(name: TimerName, ms: unknown): void {
    if (typeof ms !== "number" || ms < 1)
      throw new RangeError(`setTimer(name, ms) needs a delay of at least 1 ms, but was given ${quote(ms ?? null)}`);
    this.#add({ kind: "timer", name, ms: Math.round(ms) });
  }

  #write(key: string, value: string | undefined): void {
    if (this.disk.size >= DISK_KEYS_MAX && value !== undefined && !this.disk.has(key))
      throw new RangeError(`The disk is full: it holds ${DISK_KEYS_MAX} keys, far more than this exercise needs`);
    this.#add({ kind: "disk", key, value });
    if (value === undefined) this.disk.delete(key);
    else this.disk.set(key, value);
  }

  #add(effect: Unprinted<Effect>): void {
    if (this.effects.length >= EFFECTS_MAX)
      throw new RangeError(`One handler sent, stored or set timers ${EFFECTS_MAX} times. Look for an endless loop`);
    this.effects.push(Object.assign(effect, { printed: this.solution.printed }));
  }
}

type Unprinted<Each> = Each extends unknown ? Omit<Each, "printed"> : never;

function nameOf(caller: string, name: unknown): string | number {
  if (typeof name === "string" || typeof name === "number") return name;
  throw new TypeError(`${caller} needs a string or a number first, but was given ${quote(name ?? null)}`);
}

function jsonOf(caller: string, what: string, value: unknown): string {
  if (value === undefined) throw new TypeError(`${caller} needs a ${what} as its second argument`);
  const json = JSON.stringify(value);
  if (json.length <= VALUE_LENGTH_MAX) return json;
  throw new RangeError(
    `${caller} was given a ${what} of ${json.length} characters, over the limit of ${VALUE_LENGTH_MAX}. ` +
      "Look for a list that collects duplicates",
  );
}
