/**
 * The simulated network of one test: which side each device and the server are on. The pages enforce it; see
 * `page-gate.ts`.
 *
 * Limits: the owners of the latest CONNECTIONS_MAX WebRTC connections. An owner is looked up while the connection is
 * being negotiated, and never afterwards.
 */

import { BoundedMap } from "../src/base/bounded-map.ts";
import type { Reach } from "./page-gate.ts";

/** The server's name among the parties. No device can have it. */
export const SERVER = "server";
/** The side of all parties that a partition does not list. */
const REST = "rest";
const CONNECTIONS_MAX = 10_000;

export class Network {
  readonly #devices = new Set<string>();
  readonly #offline = new Set<string>();
  readonly #owners = new BoundedMap<string, string>(CONNECTIONS_MAX);
  #groups: readonly (readonly string[])[] = [];
  #version = 0;

  add(device: string): void {
    this.#devices.add(device);
    this.#version++;
  }

  partition(groups: readonly (readonly string[])[]): void {
    this.#groups = groups;
    this.#version++;
  }

  setOffline(device: string, isOffline: boolean): void {
    if (isOffline) this.#offline.add(device);
    else this.#offline.delete(device);
    this.#version++;
  }

  heal(): void {
    this.#offline.clear();
    this.partition([]);
  }

  isOffline(party: string): boolean {
    return this.#offline.has(party);
  }

  sideOf(party: string): string {
    if (this.#offline.has(party)) return `only ${party}`;
    const group = this.#groups.findIndex((parties) => parties.includes(party));
    return group === -1 ? REST : `group ${group + 1}`;
  }

  get sides(): Record<string, string> {
    return Object.fromEntries([SERVER, ...this.#devices].map((party) => [party, this.sideOf(party)]));
  }

  reachOf(device: string): Reach {
    const side = this.sideOf(device);
    return {
      version: this.#version,
      isOffline: this.#offline.has(device),
      server: this.sideOf(SERVER) === side,
      devices: [...this.#devices].filter((other) => this.sideOf(other) === side),
      others: side === REST,
    };
  }

  claim(fingerprint: string, device: string): void {
    this.#owners.set(fingerprint, device);
  }

  ownerOf(fingerprint: string): string | null {
    return this.#owners.get(fingerprint) ?? null;
  }
}
