/**
 * Lets the demo's light clients manage guests. Only a member can set roles, issue grants and revoke them, but a page on
 * plain HTTP cannot be a member. Such a page sends these calls to a member over a channel. That gives it no new power,
 * because it has proved that it knows the secret. Both ends ignore guests, whatever their roles allow.
 */

import type { Store } from "../api.ts";
import { toHex } from "../../base/bytes.ts";
import { TabringError } from "../../base/errors.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";

const CHANNEL = "access-relay";
const CALLS = ["setRole", "grant", "revoke"] as const;
/** Longer than a member waits for the other members to confirm a change. */
const REPLY_MS = 8_000;
const ATTEMPTS_MAX = 3;

type Call = (typeof CALLS)[number];
export type AccessCalls = Pick<Store, Call>;

/** A request has `call` and `args`. Its reply has `result` or `failure`. */
interface Message {
  readonly id: string;
  readonly call?: Call;
  readonly args?: readonly unknown[];
  readonly result?: unknown;
  readonly failure?: string;
}

/** Makes a member perform the calls of light clients, until its store closes. */
export function serveAccessCalls(store: Store): void {
  const channel = store.channel<Message | null>(CHANNEL);
  channel.on((message, from) => {
    if (isGuestId(from) || message?.call === undefined || !CALLS.includes(message.call)) return;
    const { id, call, args = [] } = message;
    const perform = async (): Promise<unknown> => Reflect.apply(store[call], store, args) as unknown;
    perform()
      .then(
        (result) => channel.send({ id, result }, [from]),
        (error: Error) => channel.send({ id, failure: error.message }, [from]),
      )
      // If the reply cannot be sent, the light client tries another member.
      .catch(() => undefined);
  });
}

/** The access calls of a store that has the secret, whether it is a member or a light client. */
export function accessCallsOf(store: Store): AccessCalls {
  if (store.status.role === "member") return store;
  return {
    setRole: (...args) => relay(store, "setRole", args),
    grant: (...args) => relay(store, "grant", args),
    revoke: (...args) => relay(store, "revoke", args),
  };
}

/** Repeating a call at another member is safe: changes are idempotent, and a grant whose reply was lost is unused. */
async function relay<Result>(store: Store, call: Call, args: readonly unknown[]): Promise<Result> {
  const members = store.nodes().filter(({ self, reachability }) => !self && reachability === "up");
  // Servers come first, because a tab may be throttled.
  members.sort((a, b) => Number(b.link === "websocket") - Number(a.link === "websocket"));
  let failure =
    "This page needs the server, or a tab at localhost or on HTTPS, to change who has access. None replied, so the " +
    "change may not have been made. Start the server with `npm start`, and try again.";
  for (const { node } of members.slice(0, ATTEMPTS_MAX)) {
    const reply = await request(store, node, { id: toHex(crypto.getRandomValues(new Uint8Array(8))), call, args });
    if (reply?.result !== undefined) return reply.result as Result;
    failure = reply?.failure ?? failure;
  }
  throw new TabringError("access", failure);
}

function request(store: Store, member: string, message: Message): Promise<Message | undefined> {
  const channel = store.channel<Message | null>(CHANNEL);
  let timer: ReturnType<typeof setTimeout>;
  return new Promise<Message | undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), REPLY_MS);
    channel.on((reply, from) => {
      if (from === member && reply?.id === message.id) resolve(reply);
    });
    channel.send(message, [member]);
  }).finally(() => {
    clearTimeout(timer);
    channel.close();
  });
}
