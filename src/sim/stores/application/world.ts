/** The parts of one seed: its clock, network, servers and browsers. */

import type { Role } from "../../../client/api.ts";
import type { Prng } from "../../../base/prng.ts";
import * as keeperCode from "../../../core/keeper-parts.ts";
import { FORGET_AFTER_MS_MIN } from "../../../core/dynamo/horizon/settings.ts";
import { defaultParameters } from "../../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { keyOfRecord } from "../../../core/dynamo/ring/address.ts";
import { type MemoryDisk, MemoryStorage } from "../../../host/driver/memory-storage.ts";
import type { Clock, Storage } from "../../../host/driver/ports.ts";
import { type Invariant, InvariantViolation } from "../../checkers/invariant.ts";
import { TabringStore } from "../../../client/store/store.ts";
import { decodeRecord } from "../../../host/wire/record.ts";
import { BUCKET } from "../edits/editing-page.ts";
import { DOCUMENT } from "../edits/typing-page.ts";
import { nodeId, randomBytes } from "../../../testing/memory-nodes.ts";
import { Application } from "./application.ts";
import type { DiskChecker } from "./checkers/disks.ts";
import { SetAsideChecker } from "./checkers/horizon.ts";
import type { History, KindName, Visit } from "./history.ts";
import { CLUSTER, KINDS, VALUE_BYTES, storedTokens } from "./kinds.ts";
import { Line, Network, VirtualTransport } from "./network.ts";
import type { KeyPlan, Plan } from "./plan.ts";
import { SignalingRoom } from "./signaling-room.ts";
import { PageClock, type SeedClock } from "./virtual-time.ts";

export const PARAMETERS = { ...defaultParameters, partitions: 4 };
const ISSUER = { cluster: CLUSTER, secret: new Uint8Array(32) };

export class World {
  readonly plan: Plan;
  readonly clock: SeedClock;
  readonly history: History;
  readonly prng: Prng;
  readonly network: Network;
  readonly keys: KeyPlan[];
  readonly servers: Application[] = [];
  /** What each server runs on. */
  readonly machines: { readonly disk: MemoryDisk; readonly line: Line; kill(): void }[] = [];
  /** The line of each browser, by its name. */
  readonly lines = new Map<string, Line>();
  readonly grants = new Map<string, string>();
  /** The kinds of data that guests were at some time not allowed to write. */
  readonly onceDenied = new Set<KindName>();
  /** Called when a server has stored a key. */
  onServerStored = (_address: string, _server: Application): void => undefined;
  /** Called when a page signs out and discards its unsent writes. */
  onDiscard = (_page: Visit): void => undefined;
  onPageOpened = (_app: Application): void => undefined;
  onPageClosed = (_page: Visit): void => undefined;
  /** Called when a node writes a record or a hint to its disk. */
  onCommit = (_host: string, _node: NodeId, _name: string, _bytes: Uint8Array): void => undefined;
  patienceMs = 120_000;
  /** The limit in the roles that are set from now on. */
  valueBytes = VALUE_BYTES;
  /** Whether the roles that are set from now on allow the typists' room. */
  allowsPresence = false;
  readonly #setAside: SetAsideChecker;
  #nodes = 0;
  #ids = 0;

  constructor(plan: Plan, clock: SeedClock, history: History, prng: Prng) {
    this.plan = plan;
    this.clock = clock;
    this.history = history;
    this.prng = prng;
    this.keys = [...plan.keys];
    history.mayForget = plan.forgets === "age";
    this.#setAside = new SetAsideChecker(history);
    this.network = new Network(clock, nodeId(1), ISSUER, prng.fork());
    if (plan.servers === 0) this.network.room = new SignalingRoom(clock, prng.fork());
  }

  readonly newId = (): number => ++this.#ids;
  readonly newNode = () => nodeId(++this.#nodes);
  readonly newRandom = () => randomBytes(this.prng.uint32());

  async startServer(name: string, checker: DiskChecker): Promise<void> {
    const n = this.servers.length;
    const storage = new MemoryStorage();
    this.watched(storage, checker, (address) => this.onServerStored(address, this.servers[n]!));
    const store = this.#newServer(n, name, this.newNode(), storage);
    await this.wait(store.open(n === 0 ? PARAMETERS : undefined));
  }

  /** Starts a server that was killed, on a disk that no checker watches. */
  async restartServer(n: number, disk: MemoryDisk, guard?: (clock: PageClock) => Clock): Promise<void> {
    const { store, visit } = this.servers[n]!;
    const storage = new MemoryStorage({ disk });
    await this.wait(this.#newServer(n, visit.name, store.status.node, storage, guard).open(undefined));
  }

  /** Kills a server and starts it from a backup. */
  async restoreServer(n: number, backup: MemoryDisk, checker: DiskChecker): Promise<void> {
    const { store, visit } = this.servers[n]!;
    const storage = new MemoryStorage({ disk: backup });
    this.machines[n]!.kill();
    this.watched(storage, checker);
    await this.wait(this.#newServer(n, visit.name, store.status.node, storage).open(undefined));
  }

  #newServer(
    n: number,
    name: string,
    node: NodeId,
    storage: MemoryStorage,
    guard = (clock: PageClock): Clock => clock,
  ): TabringStore {
    const { history, newId } = this;
    const [clock, line] = [new PageClock(this.clock), new Line()];
    if (this.plan.onlyEdits === true) this.network.signalingNodes.add(node);
    this.reportCommits(storage, name, node);
    const transport = new VirtualTransport(this.network, { self: node, line });
    const parts = { node, cluster: CLUSTER, secretBytes: ISSUER.secret, storage, transport, clock: guard(clock) };
    const forgetAfterMs = this.plan.forgets === "age" ? FORGET_AFTER_MS_MIN : undefined;
    const store = new TabringStore({
      ...parts,
      forgetAfterMs,
      random: this.newRandom(),
      zone: `keeper:${node}`,
      isServer: true,
      keeperCode,
    });
    const kill = (): void => {
      clock.isStopped = true;
      void transport.close();
    };
    this.machines[n] = { disk: storage.disk, line, kill };
    const visit = { name, browser: name, person: "secret", end: undefined };
    const around = { history, clock, newId, worksOffline: () => true, isAllowed: () => true };
    this.servers[n] = new Application(store, visit, around);
    return store;
  }

  reportCommits(storage: Storage, host: string, node: NodeId): void {
    const commit = storage.commit.bind(storage);
    storage.commit = (writes, durability) => {
      for (const { key, value } of writes) if (value !== null) this.onCommit(host, node, key, value);
      return commit(writes, durability);
    };
  }

  /** Reports the records that a node stores to the checker. */
  watched(storage: Storage, checker: DiskChecker, onStored?: (address: string) => void): Storage {
    const commit = storage.commit.bind(storage);
    storage.commit = (writes, durability) => {
      for (const { store, key, value } of writes) {
        if (store !== "records" || value === null || key.includes("/$chunks/")) continue;
        const address = keyOfRecord(key);
        const values = decodeRecord(value).set.siblings.flatMap((sibling) => (sibling.value ? [sibling.value] : []));
        this.#setAside.onStored(address, values, (of, bytes) => storedTokens(this.history, of, bytes));
        if (address.startsWith("$tabring-set-aside/")) continue;
        checker.onStored(
          address,
          values.map((bytes) => storedTokens(this.history, address, bytes)),
        );
        onStored?.(address);
      }
      return commit(writes, durability);
    };
    return storage;
  }

  /** Each guest has a role of its own name, with all shared keys and one private key. */
  setRole(guest: string, denied?: KindName): Promise<unknown> {
    const buckets = [...Object.keys(KINDS).filter((kind) => kind !== "private" && kind !== "yjs"), BUCKET];
    const writable = buckets.filter((name) => (name === BUCKET ? "plain" : name) !== denied);
    const role: Role = {
      read: buckets.map((kind) => `${kind}/`),
      write: [...writable.map((kind) => `${kind}/`), `private/${guest}`],
      documents: { write: ["/"] },
      ...(this.allowsPresence && { presence: [DOCUMENT] }),
      limits: { valueBytes: this.valueBytes, links: 32 },
    };
    if (denied !== undefined) this.onceDenied.add(denied);
    return this.servers[0]!.store.setRole(guest, role);
  }

  /** Lets time pass until the promise settles. */
  async wait<Result>(promise: Promise<Result>, what = "a call"): Promise<Result> {
    let isSettled = false;
    promise.finally(() => (isSettled = true)).catch(() => undefined);
    await this.expect(
      () => isSettled,
      "answered",
      () => `${what} does not end`,
    );
    return promise;
  }

  /** Lets time pass until the condition holds. Fails the seed if that takes more than `patienceMs`. */
  async expect(
    condition: () => boolean,
    invariant: Invariant,
    message: () => string,
    about?: () => Pick<KeyPlan, "address">,
  ): Promise<void> {
    const { clock, history } = this;
    if (!(await clock.until(() => history.violation !== undefined || condition(), this.patienceMs)))
      history.onError(new InvariantViolation(invariant, message()), about?.());
    history.throwIfFailed();
  }
}
