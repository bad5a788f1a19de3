/**
 * Judges one step without faults on slow lines: the browsers' lines carry little more than the step had to move, and no
 * node gives up a link. What the servers send each other is not counted.
 */

import type { Millis } from "../../../../core/dynamo/protocol/identifiers.ts";
import { Account } from "../../../checkers/traffic-checker.ts";
import { kindOfMessage } from "../../../../host/wire/codec.ts";
import type { Browser } from "../browser.ts";
import type { Endpoint } from "../network.ts";
import type { World } from "../world.ts";

const MULTIPLE = 1.5;
/** For each page's pings, gossip and small calls. */
const IDLE_BYTES_PER_SECOND = 2_000;
const IDLE_MS_MIN: Millis = 10_000;

/** Checks all traffic from now until the next call. */
export function expectTraffic(world: World, browsers: readonly Browser[], what: string, neededBytes: number): void {
  const { network, history, clock } = world;
  const [account, startedAt] = [new Account(history.costs, `${what}, which`), clock.now()];
  const nameOf = ({ line }: Endpoint) => browsers.find((browser) => browser.line === line)?.plan.name ?? "server";
  history.note(`${what}, for which ${neededBytes} bytes must move`);
  network.meter = (from, to, message, bytes) => {
    if (nameOf(from) === nameOf(to)) return;
    const idle = (IDLE_BYTES_PER_SECOND * browsers.length * (clock.now() - startedAt + IDLE_MS_MIN)) / 1_000;
    account.charge(`${nameOf(from)}>${nameOf(to)} ${kindOfMessage(message)}`, bytes, MULTIPLE * neededBytes + idle);
  };
  network.onDisconnect = () => history.fail("only-slow", `${what}, and a node gives up a link that is only slow`);
}
