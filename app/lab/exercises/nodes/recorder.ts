/** Writes down a history in words, with each node's state after every step. Only the shrunk history is recorded. */

import { listed } from "../../../shared/words.ts";
import { quote } from "../sandbox/solution.ts";
import type { Effect, Machine, TimerName } from "./api.ts";
import { fold } from "./fold.ts";
import type { ClientRequest, Entries, Message, NodeHistory, Step } from "./history.ts";
import { type Body, DELAY_MS, type Violation } from "./problem.ts";

type Mutable<Value> = { -readonly [Key in keyof Value]: Value[Key] };

interface SentMessage {
  readonly index: number;
  /** Notes that a fault has lost, delayed or duplicated the message. */
  strike(isLost: boolean): void;
  end(fate: "cut" | "down"): void;
}

export type Cause =
  | { readonly kind: "start" | "restart"; readonly offsetMs: number }
  | { readonly kind: "request"; id: string; label: string; isRetry: boolean; isAlone: boolean }
  | { readonly kind: "message"; readonly message: SentMessage | undefined }
  | { readonly kind: "timer"; readonly name: TimerName };

const NOTHING = { effects: [], printed: [], variables: [], disk: [] };
/** A sample is enough to show that there are too many messages. */
const CHATTER_STEPS_MAX = 20;
const SHOWN_LENGTH_MAX = 600;

export class Recorder {
  readonly #nodes: readonly string[];
  readonly #steps: Step[] = [];
  readonly #messages: Mutable<Message>[] = [];
  readonly #requests: Mutable<ClientRequest>[] = [];
  readonly #struck = new Set<number>();

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  /** `undone` is the first effect that a crash prevented. */
  step(atMs: number, machine: Machine, cause: Cause, undone?: Effect): void {
    const { name: node, effects, solution } = machine;
    const described = this.#describe(atMs, node, cause);
    const state = { printed: solution.printed, ...stateOf(machine) };
    // The handler ran to its end, so its variables may show what the crash prevented.
    if (undone !== undefined) state.variables = [];
    this.#steps.push({ kind: cause.kind, atMs, node, ...described, effects: effects.map(wordsOf), ...state });
  }

  message(from: string, to: string, body: unknown): SentMessage {
    const message: Mutable<Message> = {
      from,
      to,
      text: quote(body),
      sentIn: this.#steps.length - 1,
      fate: "in flight",
    };
    const index = this.#messages.push(message) - 1;
    return {
      index,
      strike: (isLost) => {
        this.#struck.add(index);
        if (isLost) message.fate = "lost";
      },
      end(fate) {
        if (message.fate !== "delivered") message.fate = fate;
      },
    };
  }

  reply(id: string, result: unknown, isLost: boolean): void {
    const text = result === undefined ? "" : quote(result);
    this.#requests.findLast((each) => each.id === id)!.reply = { step: this.#steps.length - 1, text, isLost };
  }

  timeout(atMs: number, machine: Machine, id: string): void {
    const request = this.#requests.findLastIndex((each) => each.id === id);
    const { label, node } = this.#requests[request]!;
    const says = `The client stops waiting for ${node}’s reply to “${label}”.`;
    this.#steps.push({ ...NOTHING, kind: "timeout", atMs, node, says, label, request, ...stateOf(machine) });
  }

  crash(atMs: number, machine: Machine, undone: Effect | undefined): void {
    const when = undone === undefined ? "" : ` in that handler, just before ${wordsOf(undone)},`;
    const says = `${machine.name} crashes${when} and loses its variables and timers.`;
    this.#steps.push({ ...NOTHING, kind: "crash", atMs, node: machine.name, says, disk: diskOf(machine) });
  }

  links(kind: "cut" | "heal", atMs: number, links: readonly (readonly [string, string])[]): void {
    const isAll = links.length > 1 && links.length === this.#nodes.length - 1;
    const alone = isAll ? this.#nodes.find((node) => links.every((link) => link.includes(node))) : undefined;
    const names = listed(links.map((link) => link.join("–")));
    const [subject, cut, heal] =
      alone !== undefined
        ? [alone, "is cut off", "is connected again"]
        : links.length === 1
          ? [`The link ${names}`, "is cut", "heals"]
          : [`The links ${names}`, "are cut", "heal"];
    this.#steps.push({ ...NOTHING, kind, atMs, links, says: `${subject} ${kind === "cut" ? cut : heal}.` });
  }

  finish({ promise, says, about }: Violation<Body>): NodeHistory {
    const requests = this.#requests.filter(({ id }) => about.some((operation) => operation.id === id));
    const steps = requests.flatMap(({ sentIn, reply }) => (reply === undefined ? [sentIn] : [sentIn, reply.step]));
    const blamed = [...new Set([...steps, this.#steps.length - 1])].sort((a, b) => a - b);
    const whole = { nodes: this.#nodes, steps: this.#steps, messages: this.#messages, requests: this.#requests };
    const room = promise === "rest" || promise === "no flood" ? CHATTER_STEPS_MAX : undefined;
    return fold({ ...whole, failure: says, blamed }, this.#struck, room);
  }

  #describe(atMs: number, node: string, cause: Cause): Pick<Step, "says" | "label" | "message" | "request"> {
    switch (cause.kind) {
      case "start":
        return { says: `${node} starts${cause.offsetMs === 0 ? "" : `, with a clock ${cause.offsetMs} ms ahead`}.` };
      case "restart":
        return { says: `${node} restarts.` };
      case "timer":
        return { says: `${node}’s timer ${quote(cause.name)} fires.`, label: String(cause.name).slice(0, 40) };
      case "request": {
        const { id, label } = cause;
        const request = this.#requests.push({ id, node, label, sentIn: this.#steps.length }) - 1;
        const says = cause.isRetry
          ? `The client has no reply, and sends “${label}” to ${node} with the same id.`
          : `A client sends “${label}” to ${node}${cause.isAlone ? ", which is cut off until it replies" : ""}.`;
        return { says, label, request };
      }
      case "message": {
        const { index } = cause.message!;
        const message = this.#messages[index]!;
        const tookMs = atMs - this.#steps[message.sentIn]!.atMs;
        const what = message.fate === "delivered" ? `a duplicate of ${message.text}` : message.text;
        message.fate = "delivered";
        const late = tookMs > DELAY_MS ? `, ${tookMs} ms after it was sent` : "";
        return { says: `${node} receives ${what} from ${message.from}${late}.`, message: index };
      }
    }
  }
}

function wordsOf(effect: Effect): string {
  switch (effect.kind) {
    case "send":
      return `send("${effect.to}", ${quote(effect.message)})`;
    case "reply":
      return `reply("${effect.id}"${effect.result === undefined ? "" : `, ${quote(effect.result)}`})`;
    case "disk":
      return effect.value === undefined
        ? `disk.delete(${quote(effect.key)})`
        : `disk.set(${quote(effect.key)}, ${quote(JSON.parse(effect.value))})`;
    case "timer":
      return effect.ms === undefined
        ? `clearTimer(${quote(effect.name)})`
        : `setTimer(${quote(effect.name)}, ${effect.ms})`;
  }
}

function shortened(entries: Entries): Entries {
  return entries.map(([name, text]) => [
    name,
    text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text,
  ]);
}

function diskOf({ disk }: Machine): Entries {
  return shortened([...disk].slice(0, 100));
}

function stateOf(machine: Machine): { variables: Entries; disk: Entries } {
  return { variables: shortened(machine.solution.variables()), disk: diskOf(machine) };
}
