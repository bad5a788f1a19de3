/** The copies of one key: what each node has on its disk, and the client request that reads or writes them. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../../src/core/dynamo/replica/dvvset.ts";
import { textOf } from "../model/trace/tracer.ts";
import { mergedCopies } from "../model/views/key-copies.ts";
import { type Flight, type LabWorld, isServing } from "../model/worlds/world.ts";
import { node, quoted } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import { latestRequest, nameOf } from "./latest-request.ts";
import type { Subject, SubjectOf } from "./subject.ts";

interface Copy {
  readonly name: string;
  /** A node is called a fallback only once it acts as one, because the word would answer a lesson's question. */
  readonly role: "owner" | "fallback" | "disk lost" | "has left" | undefined;
  readonly value: string | undefined;
  readonly condition: "stale" | "corrupt" | "repaired" | undefined;
  readonly hint: { readonly value: string; readonly target: string } | undefined;
  /** Whether the node's reply counted for the client's request. */
  readonly counted: boolean;
}

export interface DisksSubject extends Subject {
  readonly key: string;
  readonly copies: readonly Copy[];
  readonly client: { readonly name: string; readonly words: string } | undefined;
}

const valueOf = ({ siblings }: DvvSet): string => siblings.map(({ value }) => textOf(value) ?? "deleted").join(" + ");

function clientWords({ write, answer }: NonNullable<ReturnType<typeof latestRequest>>): string {
  const asks = write === undefined ? "Read" : `Write “${write.value}”`;
  if (answer === undefined) return `${asks} …`;
  const { outcome, values } = answer.event;
  if (outcome !== "ok") return `${asks}: failed`;
  return `${asks}: ${write === undefined ? quoted(values.map((value) => value ?? "deleted")) : "confirmed"}`;
}

function copyWords({ name, role, value, condition, hint }: Copy, world: LabWorld): string {
  const facts = [
    role,
    node(world, name).state === "down" && "crashed",
    value === undefined ? condition === undefined && "no copy" : `“${value}”`,
    condition,
    hint && `hint for ${hint.target}`,
  ];
  return `${nodeLabel(name)}: ${facts.filter(Boolean).join(", ")}.`;
}

/** `names` has the nodes from left to right, which is best the order of the key's preference list. */
export const disksOf =
  (...names: string[]): SubjectOf =>
  (world, { key, phase }): DisksSubject => {
    const latest = latestRequest(world);
    const request = phase === "asking" || latest?.isEarlier ? undefined : latest;
    const { owners = [] } = world.preferenceListAt(world.nodes.find(isServing)!.id, key as Key) ?? {};
    const newest = valueOf(mergedCopies(world.nodes.map(({ id }) => world.recordsOf(id, key as Key))));
    const copies = names.map((name): Copy => {
      const { id, state } = node(world, name);
      const { record, damaged, hints } = world.recordsOf(id, key as Key);
      const got = (role: Flight["role"]): boolean =>
        request?.records.some(
          ({ node: at, event }) => at === id && event.what === "received" && event.role === role,
        ) === true;
      const value = record && valueOf(record);
      const isStale = value !== undefined && value !== newest;
      const [hint] = hints.map(({ set, target }) => ({
        value: valueOf(set),
        target: nodeLabel(nameOf(world, target)),
      }));
      const absence = state === "wiped" ? "disk lost" : state === "gone" ? "has left" : undefined;
      return {
        name,
        role:
          absence ?? (owners.includes(id) ? "owner" : hint || got("hint") || got("fallback") ? "fallback" : undefined),
        value,
        condition: damaged ? "corrupt" : isStale ? "stale" : value && got("repair") ? "repaired" : undefined,
        hint,
        counted: request?.answer?.event.report?.answered.includes(id) === true,
      };
    });
    const client = request && { name: request.node, words: clientWords(request) };
    const says = [...copies.map((copy) => copyWords(copy, world)), ...(client ? [`${client.words}.`] : [])].join(" ");
    return { of: "Disks", says, key, copies, client };
  };

/** What a message carries of this key: empty for a bare request or confirmation, and undefined if it is unrelated. */
export function cargoOf(flight: Flight, world: LabWorld, key: string): string | undefined {
  const { message } = world.letterOf(flight.id) ?? {};
  if (message?.kind === "transfer-page") {
    const record = message.records.find((each) => each.key === key);
    return record && valueOf(record.set);
  }
  if (message?.kind === "replica-put" && flight.role === "handoff") return `hint: ${valueOf(message.set)}`;
  if (message?.kind === "replica-put" && message.key === key)
    return valueOf(message.set) + (message.hintFor ? `, for ${nodeLabel(nameOf(world, message.hintFor))}` : "");
  if (flight.request === undefined) return undefined;
  if (message?.kind !== "replica-get-reply") return "";
  if (message.outcome === "found" && message.set) return valueOf(message.set);
  return message.outcome === "same" ? "same" : message.outcome === "failed" ? "corrupt" : "no copy";
}
