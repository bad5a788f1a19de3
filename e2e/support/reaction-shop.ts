/** Real servers with a reaction to the bucket "orders", which records its calls and the servers' notices. */

import { onTestFinished } from "vitest";
import {
  type KeyChange,
  type ServerHealth,
  type ServerOptions,
  type TabringServer,
  reaction,
} from "../../src/server/store-server.ts";
import { record } from "../../src/crdt.ts";
import { holdsAll, until, world } from "./server-world.ts";

export const ORDERS = record<{ item: string }>();
export type Change = KeyChange<{ item: string }>;

export const orders = ({ store }: TabringServer) => store.bucket("orders", ORDERS);
export const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${100 + i}`);
export const order = (server: TabringServer, keys: string[]) =>
  orders(server).putMany(keys.map((key) => [key, { item: key }]));

export async function shop(run: (change: Change) => unknown = () => undefined) {
  const hosts = await world(onTestFinished);
  const [calls, notices]: [Change[], string[]] = [[], []];
  const ports: number[] = [];
  const launch = (name = "a", own: { since?: Date; timeoutMs?: number } = {}, options: ServerOptions = {}) => {
    const mail = reaction({ ...ORDERS, ...own, bucket: "orders", run: (change) => (calls.push(change), run(change)) });
    const onNotice = (text: string) => void notices.push(text);
    return hosts.server(name, { reactions: { mail }, metrics: true, onNotice, ...options });
  };
  const start = async (...given: Parameters<typeof launch>) => {
    const server = await launch(...given);
    await server.store.ready();
    return server;
  };
  const keys = () => calls.flatMap(({ key }) => (key === "~" ? [] : key)).sort();
  /** Writes a key that sorts last, and waits until it has arrived and only the failing keys are pending. */
  const settled = async (server: TabringServer, failing = 0) => {
    const item = `${calls.length}`;
    await orders(server).put("~", { item });
    await until(() => calls.some(({ key, value }) => key === "~" && value?.item === item));
    await until(() => server.metrics().includes(`tabring_reactions_pending ${failing}\n`));
  };
  /** Starts the servers of one cluster, or starts them again on their ports, and waits until all are linked. */
  const cluster = async (count: number, own: { timeoutMs?: number } = {}) => {
    const servers: TabringServer[] = [];
    for (const [i, name] of ["a", "b", "c"].slice(0, count).entries()) {
      const options = { port: ports[i] ?? 0, ...(i > 0 && { invite: servers[0]!.invite }) };
      servers.push(await launch(name, own, options));
      ports[i] = Number(servers[i]!.address.port);
    }
    await Promise.all(servers.map(({ store }) => store.ready().then(() => holdsAll(store))));
    const isLinked = ({ mayFail, missing }: ServerHealth) => mayFail === Number(count === 3) && missing.length === 0;
    await until(() => servers.every((each) => isLinked(each.health())));
    return servers;
  };
  return { hosts, calls, notices, start, cluster, keys, settled };
}
