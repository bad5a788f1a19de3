import { expect, test } from "vitest";
import { hash52 } from "../../base/hash52.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { LeapingClock } from "../driver/leaping-clock.ts";
import { ServerChoice } from "./server-choice.ts";
import type { LastVisit } from "./server-memory.ts";

const addressOf = (node: string) => `wss://${node}.test/`;

/** Servers that answer at once, and their clients, in virtual time. */
class World {
  readonly clock = new LeapingClock();
  readonly members: NodeId[];
  readonly down = new Set<string>();
  /** Servers whose address does not answer the clients. */
  readonly hidden = new Set<string>();
  readonly clients: Client[] = [];

  constructor(servers: string, clients: number) {
    this.members = servers.split("") as NodeId[];
    while (this.clients.length < clients) this.clients.push(new Client(this));
  }

  async pass(seconds: number): Promise<void> {
    for (let i = 0; i < 2 * seconds; i++) {
      for (const client of this.clients) client.step();
      await this.clock.pass(500);
    }
  }

  /** The number of connections of each server. */
  get counts(): number[] {
    return this.members.map((node) => this.clients.filter(({ linked }) => linked.has(node)).length);
  }
}

class Client {
  readonly #world: World;
  readonly choice: ServerChoice;
  readonly linked = new Set<NodeId>();
  readonly dialled: string[] = [];
  addresses: readonly string[] = [];
  needsAll = false;
  visit: LastVisit | undefined;

  constructor(world: World, visit?: LastVisit) {
    this.#world = world;
    const self = `client ${world.clients.length}` as NodeId;
    const memory = { read: () => visit, write: (written?: LastVisit) => void (this.visit = written) };
    const random = () => Uint8Array.of(hash52(`${self} ${world.clock.now()}`) % 256);
    this.choice = new ServerChoice({ self, seeds: [addressOf("a")], clock: world.clock, random, memory }, (now) => {
      this.dialled.push(...now.filter((address) => !this.addresses.includes(address)));
      this.addresses = now;
    });
    this.choice.start();
  }

  step(): void {
    const { members, down, hidden } = this.#world;
    const servers = members.filter((node) => !down.has(node)).map((node) => ({ node, address: addressOf(node) }));
    for (const node of new Set([...members, ...this.linked])) {
      const isUp = this.addresses.includes(addressOf(node)) && !down.has(node) && !hidden.has(node);
      if (isUp && !this.linked.has(node)) {
        this.linked.add(node);
        this.choice.onJoined(addressOf(node), node);
      } else if (!isUp && this.linked.delete(node)) {
        this.choice.onDown(addressOf(node));
        this.choice.onLinkLost(node);
      }
      if (isUp) this.choice.onNews(node, { servers, iceServers: [] });
    }
    this.choice.update({ members: [...members], up: [...this.linked], needsAll: this.needsAll });
  }
}

test("clients of one link spread evenly, share a failed server's load, and return to it gradually", async () => {
  const world = new World("abcd", 120);
  await world.pass(2);
  expect(world.counts).toEqual([120, 0, 0, 0]);
  await world.pass(33);
  const even = world.counts;
  expect(even).toMatchInlineSnapshot(`
    [
      32,
      30,
      29,
      29,
    ]
  `);
  world.down.add("b");
  await world.pass(2);
  expect(world.counts).toMatchInlineSnapshot(`
    [
      46,
      0,
      38,
      36,
    ]
  `);
  world.down.clear();
  await world.pass(10);
  expect(world.counts[1]).toBeLessThan(even[1]! / 2);
  await world.pass(25);
  expect(world.counts).toEqual(even);
});

test("a server whose address does not answer strands nobody, and is tried less and less often", async () => {
  const world = new World("ab", 8);
  world.hidden.add("b");
  await world.pass(600);
  expect(world.counts).toEqual([8, 0]);
  expect(Math.max(...world.clients.map(({ dialled }) => dialled.length - 1))).toBe(4);
});

test("the next visit starts at the remembered server, and finds another if that one does not answer", async () => {
  const world = new World("abc", 8);
  await world.pass(35);
  const { visit } = world.clients.find(({ linked }) => linked.has("b" as NodeId))!;
  const again = (world.clients[0] = new Client(world, visit));
  await world.pass(35);
  expect(again.dialled).toEqual([addressOf("b")]);
  world.down.add("a").add("b");
  const later = (world.clients[0] = new Client(world, visit));
  await world.pass(3);
  expect([...later.linked]).toEqual(["c"]);
});

test("clients leave a server that retires, and forget its address", async () => {
  const world = new World("abc", 8);
  await world.pass(35);
  world.members.pop();
  await world.pass(5);
  expect(world.clients.filter(({ linked, visit }) => linked.size !== 1 || visit!.servers.length !== 2)).toEqual([]);
  expect(world.counts.reduce((a, b) => a + b)).toBe(8);
});

test("a client uses all servers while a call needs them", async () => {
  const world = new World("abc", 1);
  await world.pass(35);
  world.clients[0]!.needsAll = true;
  await world.pass(3);
  expect(world.counts).toEqual([1, 1, 1]);
  world.clients[0]!.needsAll = false;
  await world.pass(4);
  expect(world.clients[0]!.linked.size).toBe(1);
});

test.each([true, false])(
  "a client redials a server that stops answering only behind a balancer (%s)",
  async (balanced) => {
    const { clock, members } = new World("abc", 0);
    const [home, address] = [members[0]!, addressOf("all")];
    const redialled: string[] = [];
    const options = { self: "client" as NodeId, seeds: [address], clock, random: () => Uint8Array.of(0) };
    const choice = new ServerChoice({ ...options, redial: (at) => redialled.push(at) }, () => {});
    choice.start();
    choice.onJoined(address, home);
    choice.onNews(home, { iceServers: [], servers: members.map((node) => ({ node, address })), balanced });
    choice.update({ members, up: [home], needsAll: false });
    await clock.pass(60_000);
    expect(redialled).toEqual([]);
    choice.update({ members, up: [], needsAll: false });
    await clock.pass(1_000);
    expect(redialled).toEqual(balanced ? [address] : []);
  },
);
