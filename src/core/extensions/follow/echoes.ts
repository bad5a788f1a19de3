/**
 * Keeps a light client from downloading a large value that it has just written to a key that it follows.
 *
 * The client keeps the value, and names the write's dot to its relay. The relay sends the changed record without that
 * value, and the client puts it back. If it cannot, it requests the record like any change that it has missed.
 *
 * Two values under one dot (`dynamo/replica/forks.ts`) are told apart only by their checksums here. That is enough,
 * because nobody but the client's own person can write under its dot.
 *
 * Limits: the last WRITES_MAX writes of each client, which keeps at most BYTES_MAX of their values.
 */

import { crc32 } from "../../../base/crc32.ts";
import type { Key, NodeId } from "../../dynamo/protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../../dynamo/protocol/link-progress.ts";
import type { ClientWrite, FollowNews, FollowVersion } from "../../dynamo/protocol/message.ts";
import type { Dot, DvvSet } from "../../dynamo/replica/dvvset.ts";
import { dotOfWrite } from "../../dynamo/replica/operation-dots.ts";

const WRITES_MAX = 256;
const BYTES_MAX = 16 * 1_048_576;

const nameOf = (key: Key, { actor, counter }: Dot): string => `${actor} ${counter} ${key}`;

/** The client's side. */
export class WrittenValues {
  /** Oldest first. */
  readonly values = new Map<string, Uint8Array>();

  /** Returns the message for the relay; undefined if the value is too small to be worth one. */
  add(key: Key, write: ClientWrite): FollowVersion | undefined {
    const { value, actor } = write;
    if (value === null || value.length <= BULK_ABOVE_BYTES || actor === undefined) return undefined;
    const dot = dotOfWrite(write);
    this.values.set(nameOf(key, dot), value);
    let bytes = [...this.values.values()].reduce((sum, { length }) => sum + length, 0);
    for (const [name, { length }] of this.values) {
      if (bytes <= BYTES_MAX && this.values.size <= WRITES_MAX) break;
      this.values.delete(name);
      bytes -= length;
    }
    return { kind: "follow-version", key, clock: [dot] };
  }

  /** The whole record; undefined if the omitted value is not here. */
  restore({ key, set, omitted }: FollowNews): DvvSet | undefined {
    if (omitted === undefined) return set;
    const { at, checksum } = omitted;
    const name = set.siblings[at]?.dots.map((dot) => nameOf(key, dot)).find((each) => this.values.has(each));
    if (name === undefined) return undefined;
    const value = this.values.get(name)!;
    this.values.delete(name);
    if (crc32(value) !== checksum) return undefined;
    return { ...set, siblings: set.siblings.map((each, i) => (i === at ? { ...each, value, checksum } : each)) };
  }
}

/** The relay's side. */
export class ExpectedEchoes {
  /** Each client's dots, oldest first. */
  readonly clients = new Map<NodeId, Set<string>>();

  add(node: NodeId, { key, clock: [dot] }: FollowVersion): void {
    if (dot === undefined) return;
    const names = this.clients.get(node) ?? new Set();
    this.clients.set(node, names.add(nameOf(key, dot)));
    for (const name of names) if (names.size > WRITES_MAX) names.delete(name);
  }

  /** The news without the value that the client has written. */
  omit(node: NodeId, news: FollowNews): FollowNews {
    const names = this.clients.get(node);
    if (names === undefined) return news;
    const { key, set } = news;
    const at = set.siblings.findIndex(({ dots }) => dots.some((dot) => names.delete(nameOf(key, dot))));
    if (at < 0) return news;
    const siblings = set.siblings.map((each, i) => (i === at ? { ...each, value: null, checksum: 0 } : each));
    return { ...news, set: { ...set, siblings }, omitted: { at, checksum: set.siblings[at]!.checksum } };
  }
}
