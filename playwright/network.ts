/**
 * The simulated network of one test: which side each device and the server are on, and each device's line. The pages
 * enforce it; see `page-gate.ts`.
 *
 * Limits: the owners of the latest CONNECTIONS_MAX WebRTC connections. An owner is looked up while the connection is
 * being negotiated, and never afterwards.
 */

import { BoundedMap } from "../src/base/bounded-map.ts";
import { DeviceLine, type Direction } from "./device-line.ts";
import type { Throttle } from "./fixture-api.ts";
import type { Reach } from "./page-gate.ts";

/** The server's name among the parties. No device can have it. */
export const SERVER = "server";
/** The side of all parties that a partition does not list. */
const REST = "rest";
const CONNECTIONS_MAX = 10_000;

export class Network {
  readonly #lines = new Map<string, DeviceLine>();
  readonly #offline = new Set<string>();
  readonly #owners = new BoundedMap<string, string>(CONNECTIONS_MAX);
  #groups: readonly (readonly string[])[] = [];
  #version = 0;

  add(device: string): void {
    this.#lines.set(device, new DeviceLine());
    this.#version++;
  }

  lineOf(device: string): DeviceLine {
    return this.#lines.get(device)!;
  }

  throttle(device: string, speed: Throttle | null): void {
    this.lineOf(device).throttle(speed);
    this.#version++;
  }

  stall(device: string, directions: readonly Direction[], held: "deliver" | "drop"): void {
    this.lineOf(device).stall(directions, held);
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
    return Object.fromEntries([SERVER, ...this.#lines.keys()].map((party) => [party, this.sideOf(party)]));
  }

  reachOf(device: string): Reach {
    const side = this.sideOf(device);
    return {
      version: this.#version,
      isOffline: this.#offline.has(device),
      isThrottled: this.lineOf(device).isThrottled,
      server: this.sideOf(SERVER) === side,
      devices: [...this.#lines.keys()].filter((other) => this.sideOf(other) === side),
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
