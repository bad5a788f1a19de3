/** Tabring in the crowd benchmark: keeping servers, and guests that share one link. */

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Bucket, GuestInvite, Invite } from "../../src/api.ts";
import { TabringError } from "../../src/base/errors.ts";
import { openGuest } from "../guest-crowd.ts";
import { CountedSocket, type CrowdSystem, ServerProcess } from "./system.ts";

const SERVER = new URL("./tabring-server.ts", import.meta.url);
/** With the default timeout of 15 s, this outlasts the return of all guests after a restart. */
const TRIES = 20;

export function tabring(folder: string, count: number): CrowdSystem {
  const first = new ServerProcess(SERVER, [join(folder, "0")]);
  const servers = [first];
  let invite: GuestInvite;
  let retries = 0;
  /** These guests have no outbox, so they repeat a put that has timed out, as its error advises. */
  const put = async (bucket: Bucket<string>, key: string, value: string): Promise<void> => {
    const options = { operation: randomUUID().replaceAll("-", "") };
    for (let tries = 1; ; tries++, retries++)
      try {
        return void (await bucket.put(key, value, options));
      } catch (error) {
        if (!(error instanceof TabringError) || tries === TRIES) throw error;
      }
  };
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
        put: (key, value) => put(bucket, key, value),
        async answer(value) {
          await put(store.bucket("answers"), `${person}/${value}`, value);
          return `${person}/${value}`;
        },
      };
    },
    answers: () => first.ask("answers"),
    retries: () => retries,
  };
}
