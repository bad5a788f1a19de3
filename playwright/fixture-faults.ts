/** The built-in faults of `randomFaults`. Each one undoes itself before it resolves. */

import type { FaultName, Party, Tabring } from "./fixture-api.ts";
import type { FixtureDevice } from "./fixture-device.ts";
import type { Injection } from "./fault-runner.ts";

export interface Strike extends Injection {
  readonly tabring: Tabring;
  readonly devices: readonly FixtureDevice[];
  /** One of `devices`, chosen by the seed. */
  readonly device: FixtureDevice;
  /** Marks the device's current action as interrupted, and starts no other until the fault has ended. */
  readonly interrupt: () => void;
}

export interface FixtureFault {
  /** One fault of each lane is active at a time, so no page has to load while its server is stopped. */
  readonly lane: "network" | "process";
  /** Whether the fault loads pages, or could keep them from loading. With `cutHttp`, such faults take turns. */
  readonly involvesHttp: boolean;
  inject(strike: Strike): Promise<unknown>;
}

export const FAULTS: Readonly<Record<FaultName, FixtureFault>> = {
  offline: {
    lane: "network",
    involvesHttp: true,
    async inject({ device, hold }) {
      await device.setOffline(true);
      await hold();
      await device.setOffline(false);
    },
  },
  partition: {
    lane: "network",
    involvesHttp: true,
    async inject({ tabring, devices, prng, hold, setTarget }) {
      const side: Party[] = prng.shuffled(devices).slice(0, prng.between(1, devices.length));
      setTarget(`${side.map(({ name }) => name).join(", ")} | the rest`);
      await tabring.partition(side);
      await hold();
      await tabring.heal();
    },
  },
  "silent link": {
    lane: "network",
    involvesHttp: false,
    async inject({ device, hold }) {
      await device.stall(["sent", "received"]);
      await hold();
      await device.endStall("deliver");
    },
  },
  "lost replies": {
    lane: "network",
    involvesHttp: false,
    async inject({ device, hold }) {
      await device.stall(["received"]);
      await hold();
      await device.endStall("drop");
    },
  },
  reload: {
    lane: "process",
    involvesHttp: true,
    async inject({ device, interrupt }) {
      interrupt();
      await device.reload();
    },
  },
  crash: {
    lane: "process",
    involvesHttp: true,
    async inject({ device, interrupt, hold }) {
      interrupt();
      await restoreTabs(device, () => device.crash().then(hold));
    },
  },
  "server restart": {
    lane: "process",
    involvesHttp: false,
    async inject({ tabring: { server }, hold, setTarget }) {
      setTarget(server.name);
      await server.stop();
      await hold();
      await server.start();
    },
  },
};

/** Opens the tabs that `end` closes again at the same addresses, as a browser restores its session. */
export async function restoreTabs(device: FixtureDevice, end: () => Promise<void>): Promise<void> {
  const addresses = device.tabs.map((tab) => tab.url());
  await end();
  for (const address of addresses) await device.newTab(address);
}
