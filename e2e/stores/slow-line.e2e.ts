/** A member on a line of 1 Mbit, beside a keeping server and a laptop. It checks bytes and order, and never times. */

import { randomBytes } from "node:crypto";
import { expect, test } from "../../playwright/index.ts";
import { files } from "../../src/files.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

/** Each needs the line for longer than the timeouts of requests and transfers. */
const FILE_BYTES = 1_000_000;
const VALUE_BYTES = 400_000;

test.use({
  tabringOptions: { staticFolder: TEST_PAGES, path: "notes/", capacity: 1, timeoutMs: 90_000, trace: "off" },
});

test("at 1 Mbit, a join and a large put move their bytes once, and a small write overtakes @long", async ({
  tabring,
}) => {
  const laptop = await tabring.device("laptop");
  await files(tabring.server.store, "photos").put("photo", new Blob([randomBytes(FILE_BYTES)]));
  await tabring.converged();

  const phone = await tabring.device("phone", { throttle: { kbps: 1_000, latencyMs: 100 } });
  const lost = await (
    await phone.store()
  ).evaluateHandle((store) => {
    const peers: string[] = [];
    store.inspector.observe({ stepped: (event) => event.kind === "peer-lost" && peers.push(event.peer), stored() {} });
    return peers;
  });
  await tabring.converged();
  const joined = phone.traffic;
  expect.soft(joined.received / FILE_BYTES).toBeGreaterThan(1);
  expect.soft(joined.received / FILE_BYTES).toBeLessThan(1.5);
  const links = () => phone.evaluate((store) => store.nodes().flatMap(({ link }) => link ?? []));
  await expect.poll(async () => (await links()).sort()).toEqual(["webrtc", "websocket"]);

  const arrived = await (
    await laptop.store()
  ).evaluateHandle((store) => {
    const keys = new Set<string>();
    const list = store.bucket("drafts").live();
    list.subscribe((entries) => entries.forEach(({ key }) => keys.add(key)));
    return keys;
  });
  const text = randomBytes(VALUE_BYTES * 0.75).toString("base64");
  await phone.evaluate((store, text) => void store.bucket("drafts").put("large", text), text);
  await expect.poll(() => phone.traffic.sent - joined.sent, { intervals: [20] }).toBeGreaterThan(VALUE_BYTES / 20);
  await phone.evaluate((store) => store.bucket("drafts").put("small", "hello"));
  await tabring.converged();

  await expect.poll(() => arrived.evaluate((keys) => [...keys])).toEqual(["small", "large"]);
  // Large messages keep their order, so any further copy has crossed the line once both peers have this value.
  await phone.evaluate((store) => store.bucket("other").put("last", "x".repeat(10_000), { w: 3 }));
  // The phone sends one copy to the server over its WebSocket, and one to the laptop over WebRTC.
  expect.soft((phone.traffic.sent - joined.sent) / (2 * VALUE_BYTES)).toBeGreaterThan(1);
  expect.soft((phone.traffic.sent - joined.sent) / (2 * VALUE_BYTES)).toBeLessThan(1.25);
  expect(await lost.jsonValue()).toEqual([]);
  expect(phone.errors).toEqual([]);
});
