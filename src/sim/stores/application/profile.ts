/** What the tabs of one browser share: databases whose transactions take time, and Web Locks. */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk, DeviceEntry, DeviceListener } from "../../../host/driver/device-disk.ts";
import type { Clock } from "../../../host/driver/ports.ts";
import type { StoreParts } from "../../../client/store/parts.ts";
import type { PageClock } from "./virtual-time.ts";

const LOCK_WAIT_MS: Millis = 3_000;

/** A page, as far as its browser is concerned. */
export interface Process {
  readonly clock: PageClock;
  /** A crash also loses the transactions in flight. Those of a page that closes are completed. */
  readonly hasCrashed: boolean;
}

export class Database {
  readonly values = new Map<string, unknown>();
  readonly #clock: Clock;
  readonly #latencyMs: Millis;
  readonly #listeners = new Map<DeviceListener, Process>();
  /** What the last page to close has left. Any page may take it, which covers a reload and a duplicated tab. */
  #left: unknown;

  constructor(clock: Clock, latencyMs: Millis) {
    this.#clock = clock;
    this.#latencyMs = latencyMs;
  }

  connect(page: Process): DeviceDisk {
    let own: DeviceListener | undefined;
    const isOpen = () => own === undefined || this.#listeners.has(own);
    const transact = <Result>(work: () => Result) =>
      new Promise<Result>((resolve, reject) => {
        if (page.clock.isStopped) return;
        if (!isOpen()) return reject(new Error("the database is closed"));
        this.#clock.after(this.#latencyMs, () => {
          if (page.hasCrashed) return;
          const result = work();
          if (!page.clock.isStopped) resolve(result);
        });
      });
    return {
      handover: {
        leave: (value) => void (page.hasCrashed || (this.#left = structuredClone(value))),
        take: () =>
          transact(() => {
            const value = this.#left;
            this.#left = undefined;
            return value;
          }).catch(() => undefined),
      },
      open: (listener) => void this.#listeners.set((own = listener), page),
      read: (prefix, isNamesOnly) =>
        transact((): DeviceEntry[] => {
          const entries = [...this.values].filter(([name]) => name >= prefix && name <= `${prefix}\uffff\uffff`);
          return isNamesOnly ? entries.map(([name]) => [name, null]) : structuredClone(entries);
        }),
      write: (entries) => {
        const copies = structuredClone(entries);
        return transact(() => this.#apply(copies));
      },
      announce: (entries) => {
        if (page.clock.isStopped || !isOpen()) return;
        for (const [listener, { clock }] of this.#listeners) {
          if (listener === own || clock.isStopped) continue;
          const copies = structuredClone(entries);
          // Browsers delay the timers of a hidden page, but not its messages.
          this.#clock.after(
            1,
            () => void (!clock.isStopped && this.#listeners.has(listener) && listener.changed(copies)),
          );
        }
      },
      close: () => void this.#listeners.delete(own!),
    };
  }

  #apply(entries: readonly DeviceEntry[]): void {
    for (const [name, value] of entries)
      if (value === undefined) this.values.delete(name);
      else this.values.set(name, value);
  }
}

interface Turn {
  readonly page: Process;
  readonly begin: () => void;
}

/** Behaves like `host/browser/turn-of-tabs.ts`. */
export class Locks {
  readonly #queues = new Map<string, Turn[]>();

  of(page: Process): NonNullable<StoreParts["inTurnOfTabs"]> {
    return (name, work, waitMs = LOCK_WAIT_MS) =>
      new Promise((resolve, reject) => {
        if (page.clock.isStopped) return;
        const leave = () => this.#remove((other) => other === turn);
        const cancel = page.clock.after(Math.min(waitMs, LOCK_WAIT_MS), () => {
          leave();
          work().then(resolve, reject);
        });
        const turn = {
          page,
          begin() {
            cancel();
            page.clock.after(0, () => void work().finally(leave).then(resolve, reject));
          },
        };
        const queue = [...(this.#queues.get(name) ?? []), turn];
        this.#queues.set(name, queue);
        if (queue.length === 1) turn.begin();
      });
  }

  release(page: Process): void {
    this.#remove((turn) => turn.page === page);
  }

  #remove(isOver: (turn: Turn) => boolean): void {
    for (const [name, before] of this.#queues) {
      const queue = before.filter((turn) => !isOver(turn));
      this.#queues.set(name, queue);
      if (queue[0] !== before[0]) queue[0]?.begin();
    }
  }
}
