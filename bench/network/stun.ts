/** A STUN server that answers binding requests over IPv4 (RFC 8489), which is all that WebRTC needs to go direct. */

import { createSocket } from "node:dgram";
import { once } from "node:events";

const HEADER_BYTES = 20;
const BINDING_REQUEST = 0x0001;
const BINDING_SUCCESS = 0x0101;
const XOR_MAPPED_ADDRESS = 0x0020;

/** Returns the server's URL. */
export async function startStun(host: string): Promise<string> {
  const socket = createSocket("udp4", (request, { address, port }) => {
    if (request.length < HEADER_BYTES || request.readUInt16BE(0) !== BINDING_REQUEST) return;
    // The reply repeats the magic cookie and the transaction id. The cookie also masks the port and the address.
    const reply = Buffer.concat([request.subarray(0, HEADER_BYTES)], HEADER_BYTES + 12);
    reply.writeUInt16BE(BINDING_SUCCESS, 0);
    reply.writeUInt16BE(12, 2);
    reply.writeUInt16BE(XOR_MAPPED_ADDRESS, 20);
    reply.writeUInt16BE(8, 22);
    reply.writeUInt16BE(1, 24);
    reply.writeUInt16BE(port ^ request.readUInt16BE(4), 26);
    for (const [i, part] of address.split(".").entries()) reply[28 + i] = Number(part) ^ request[4 + i]!;
    socket.send(reply, port, address);
  });
  await once(socket.bind(0, host), "listening");
  return `stun:${host}:${socket.address().port}`;
}
