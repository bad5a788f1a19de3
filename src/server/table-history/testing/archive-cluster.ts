/** For tests: an in-memory cluster whose servers have archives in memory, and whose wall clocks can be set. */

import { onTestFinished } from "vitest";
import type { Item, TableVotes } from "../../../core/tables/table-request.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { TableCluster } from "../../../client/store/tables/testing/table-cluster.ts";
import type { ArchiveParts } from "../recorder.ts";
import { TableArchive } from "../table-archive.ts";
import { MemoryFiles } from "./memory-files.ts";

export class ArchiveCluster extends TableCluster {
  readonly notices: string[] = [];
  /** Added to every node's wall clock. */
  skewMs = 0;
  readonly wall = (): number => this.clock.wall() + this.skewMs;
  readonly #clock = { now: this.clock.now, after: this.clock.after, wall: this.wall };
  readonly #files = new Map<number, MemoryFiles>();
  readonly #archives = new Map<number, TableArchive>();
  #copies = 0;

  /** Node 1 is a server, and has the table "stock" with a history. */
  static async recording(keepMs = 86_400_000, tableVotes: TableVotes = "servers"): Promise<ArchiveCluster> {
    const cluster = new ArchiveCluster("archive");
    onTestFinished(() => cluster.close());
    cluster.partsOf = (n) => {
      const tableArchive = cluster.#archives.get(n);
      return {
        clock: cluster.#clock,
        ...(tableArchive && { tableArchive, tableVotes, zone: `keeper:${nodeId(n)}`, isServer: true }),
      };
    };
    await cluster.startServer(1);
    await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", history: { keepMs } }));
    return cluster;
  }

  files(n = 1): MemoryFiles {
    if (!this.#files.has(n)) this.#files.set(n, new MemoryFiles());
    return this.#files.get(n)!;
  }

  async startServer(n: number, parts: Partial<ArchiveParts> = {}): Promise<void> {
    const random = (bytes: number) => new Uint8Array(bytes).fill(n);
    const notice = (text: string) => void this.notices.push(text);
    const archive = await TableArchive.open({ files: this.files(n), clock: this.#clock, random, notice, ...parts });
    this.#archives.set(n, archive);
    archive.attach(await this.start(n));
    await this.clock.pass(5_000);
  }

  /** In a crash, the archive's last write is torn. */
  async stopServer(n: number, how: "cleanly" | "crash" = "cleanly"): Promise<void> {
    this.files(n).isFull = how === "crash";
    await this.run(this.at(n).close());
    await this.run(this.#archives.get(n)!.close());
    this.files(n).isFull = false;
  }

  /** Writes the item "emma", and returns a moment at which it has this value. */
  async setLeft(left: number, n = 1): Promise<number> {
    await this.run(this.stock(n).put({ isbn: "emma", left }, { timeoutMs: 30_000 }));
    await this.clock.pass(20);
    return this.wall() - 10;
  }

  /** The items of "stock" at this moment, by a restore through node `n`. */
  async stockAt(at: number, n = 1): Promise<readonly Item[]> {
    const [store, name] = [this.at(n), `copy-${++this.#copies}`];
    await this.run(store.restoreTable("stock", name, { at }));
    const { items } = await this.run(store.table<Item>(name).scan());
    await this.run(store.dropTable(name));
    return items;
  }

  /** For each moment, the value that `setLeft` wrote, or the reason why the restore was refused. */
  async leftAt(moments: readonly number[], n = 1): Promise<unknown[]> {
    const found = [];
    for (const at of moments)
      found.push(
        await this.stockAt(at, n).then(
          (items) => items.find(({ isbn }) => isbn === "emma")?.["left"],
          (error: { reason?: string }) => error.reason ?? error,
        ),
      );
    return found;
  }
}
