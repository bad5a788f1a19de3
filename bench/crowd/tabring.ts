/** Tabring in the crowd benchmark: keeping servers, and guests that share one link. */

import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { GuestInvite, Invite } from "../../src/api.ts";
import { openGuest } from "../guest-crowd.ts";
import { CountedSocket, type CrowdSystem, ServerProcess } from "./system.ts";

const SERVER = new URL("./tabring-server.ts", import.meta.url);
/** These guests have no disk for an outbox, so a write during a restart has to wait for the server. */
const PATIENT = { timeoutMs: 300_000 };

export function tabring(folder: string, count: number): CrowdSystem {
  const first = new ServerProcess(SERVER, [join(folder, "0")]);
  const servers = [first];
  let invite: GuestInvite;
  return {
    title: "Tabring",
    servers,
    async start(list) {
      await first.start();
      const members = JSON.stringify(await first.ask<Invite>("invite"));
      while (servers.length < count) {
        servers.push(new ServerProcess(SERVER, [join(folder, `${servers.length}`), members]));
        await servers.at(-1)!.start();
      }
      while ((await first.ask<number>("active")) < count) await setTimeout(250);
      invite = await first.ask(list);
    },
    async join() {
      const { store, person } = await openGuest(invite, CountedSocket);
      const bucket = store.bucket<string>("class");
      const list = bucket.live();
      list.subscribe(() => {});
      return {
        shows: (key) => (list.state === "live" ? list.current.find((entry) => entry.key === key)?.value : undefined),
        put: (key, value) => bucket.put(key, value, PATIENT),
        async answer(value) {
          await store.bucket("answers").put(`${person}/${value}`, value, PATIENT);
          return `${person}/${value}`;
        },
      };
    },
    answers: () => first.ask("answers"),
  };
}
