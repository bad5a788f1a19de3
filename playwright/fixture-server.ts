/** The server of one test. It runs in the test's process, on a free port and with a temporary data folder. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Invite, Store } from "../src/client/api.ts";
import { NotReadyError } from "../src/base/errors.ts";
import type { StoredRecord } from "../src/core/dynamo/protocol/effect.ts";
import { keyOfRecord, partitionRange } from "../src/core/dynamo/ring/address.ts";
import type { Storage } from "../src/host/driver/ports.ts";
import type { Sample } from "./agreement.ts";
import type { Started } from "./app-server.ts";
import type { TestServer } from "./fixture-api.ts";
import { SERVER } from "./network.ts";
import { startOnCopy } from "./prepared-data.ts";
import { probeOf } from "./store-probe.ts";
import { recordStore } from "./store-recorder.ts";
import type { TraceFile } from "./trace-file.ts";

const EARLIER_RECORDS = { countMax: 1_000, bytesMax: 16 * 1_048_576 };

export interface ServerHost {
  readonly trace: TraceFile | undefined;
  /** Runs an action of the test as a step in Playwright's report, and records it in the trace. */
  act<Result>(label: string, action: () => Promise<Result>): Promise<Result>;
}

/** Starts the fixture's own server or the application's. Port 0 means any free port. */
export type Start = (port: number, dataFolder: string) => Promise<Started>;

export class FixtureServer implements TestServer {
  readonly name = SERVER;
  readonly dataFolder: string;
  readonly #start: Start;
  readonly #host: ServerHost;
  /** The latest start. It still knows the address and the invite after it has stopped. */
  #latest: Started;
  #isRunning = true;
  #isDisposed = false;
  /** Starts and stops run one after another, because only one server can use the port and the folder. */
  #turn: Promise<unknown> = Promise.resolve();
  #flush: (() => void) | undefined;

  private constructor(first: Started, start: Start, dataFolder: string, host: ServerHost) {
    this.dataFolder = dataFolder;
    this.#start = start;
    this.#host = host;
    this.#latest = first;
  }

  static async open(start: Start, host: ServerHost, dataFrom?: string): Promise<FixtureServer> {
    const dataFolder = await mkdtemp(join(tmpdir(), "tabring-test-"));
    let server: FixtureServer | undefined;
    try {
      const first = () => start(0, dataFolder);
      const started = await (dataFrom === undefined ? first() : startOnCopy(dataFrom, dataFolder, first));
      server = new FixtureServer(started, start, dataFolder, host);
      server.#record(await server.#earlierRecords());
      return server;
    } catch (error) {
      await Promise.allSettled([server?.dispose()]);
      await rm(dataFolder, { recursive: true, force: true });
      throw error;
    }
  }

  get address(): URL {
    return new URL(this.#latest.address);
  }

  get invite(): Invite {
    return this.#latest.store.invite;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get store(): Store {
    if (this.#isRunning) return this.#latest.store;
    throw new NotReadyError("The server is stopped, so it has no store. Call `tabring.server.start()` first.");
  }

  stop(): Promise<void> {
    return this.#host.act("Stop the server", () => this.#stop());
  }

  start(): Promise<void> {
    return this.#host.act("Start the server", () =>
      this.#inTurn(async () => {
        // A random fault may still be undoing itself after its test has timed out.
        if (this.#isRunning || this.#isDisposed) return;
        this.#latest = await this.#start(Number(this.address.port), this.dataFolder);
        this.#isRunning = true;
        this.#record();
      }),
    );
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }

  /** Returns the state of the server's store, or the reason why there is none. */
  sample(): (Sample | string)[] {
    if (!this.#isRunning) return ["The server is stopped."];
    const probe = probeOf(this.#latest.store);
    return [{ ...probe, ...probe.state(), name: "the server" }];
  }

  flushTrace(): void {
    if (this.#isRunning) this.#flush?.();
  }

  async dispose(): Promise<void> {
    this.#isDisposed = true;
    try {
      await this.#stop();
    } finally {
      await rm(this.dataFolder, { recursive: true, force: true, maxRetries: 5 });
    }
  }

  #stop(): Promise<void> {
    return this.#inTurn(() => {
      this.flushTrace();
      this.#isRunning = false;
      return this.#latest.close();
    });
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }

  /** What the application has stored while it started. The trace would otherwise show those keys as absent. */
  async #earlierRecords(): Promise<[string, StoredRecord][]> {
    const { trace } = this.#host;
    if (trace === undefined) return [];
    const { faults, inspector } = this.#latest.store;
    const { storage } = faults as unknown as { readonly storage: Storage };
    const { entries, done } = await storage.scan("records", { ...partitionRange(0, 1), ...EARLIER_RECORDS });
    if (!done) trace.markTruncated();
    const records = await Promise.all(entries.map(([address]) => inspector.recordsOf(keyOfRecord(address))));
    return records.flatMap(({ record }, i) => (record === undefined ? [] : [[entries[i]![0], record]]));
  }

  #record(earlier?: readonly [string, StoredRecord][]): void {
    const { trace } = this.#host;
    this.#flush = trace && recordStore(this.#latest.store, SERVER, (lines) => trace.add(lines), earlier);
  }
}
