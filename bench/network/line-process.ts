/**
 * Carries IP packets between two tun devices through a `DelayLine`. `line.ts` starts it with the devices already open.
 * It has its own process, so that the work of the server and of Playwright does not delay packets.
 */

import { read, writeSync } from "node:fs";
import { DelayLine, type Direction, type Speed } from "./delay-line.ts";

const [speed, device, router] = process.argv.slice(2).map((text): unknown => JSON.parse(text)) as [
  Speed,
  number,
  number,
];
const line = new DelayLine(speed, Math.random);
const now = (): number => performance.timeOrigin + performance.now();

/** Only IPv4 to 198.18.0.0/16, the rig's own addresses, leaves a home. Multicast such as mDNS stays inside. */
const isRouted = (packet: Buffer): boolean => packet[0]! >> 4 === 4 && packet[16] === 198 && packet[17] === 18;

function carry(direction: Direction, from: number, to: number): void {
  const buffer = Buffer.alloc(2_048);
  /** Bounded by the queue. One timer serves it, because Node does not keep timers of equal deadlines in order. */
  const flying: { readonly at: number; readonly packet: Buffer; arrive(): void }[] = [];
  const deliver = (): void => {
    while (flying.length > 0 && flying[0]!.at <= now()) {
      const next = flying.shift()!;
      next.arrive();
      writeSync(to, next.packet);
    }
    if (flying.length > 0) setTimeout(deliver, flying[0]!.at - now());
  };
  const receive = (): void =>
    read(from, buffer, 0, buffer.length, null, (error, bytes) => {
      if (error !== null) throw error;
      const sent = isRouted(buffer) ? line.send(direction, bytes, now()) : undefined;
      if (sent && flying.push({ ...sent, packet: Buffer.from(buffer.subarray(0, bytes)) }) === 1) deliver();
      receive();
    });
  receive();
}

carry("up", device, router);
carry("down", router, device);
process.on("message", ([from, to]: [number, number]) => process.send!(line.usage(from, to)));
process.send!("ready");
