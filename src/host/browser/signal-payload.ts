/**
 * The messages that two tabs exchange to negotiate a link, as the JSON payload of a signal.
 *
 * - knock: the dialing tab asks whether the other tab is online.
 * - want: the other tab asks to be dialled.
 * - offer, answer, candidate: the browser's WebRTC signals.
 *
 * Each carries a sequence number that its sender never reuses, so that duplicates arriving over several paths count
 * once. Incoming signals are rebuilt field by field.
 */

import { fitting, integer, object, or, text, variant } from "../../core/dynamo/protocol/shapes.ts";

const description = { sdp: text(1, 12_000) };
const candidate = object({
  candidate: text(0, 1_024),
  sdpMLineIndex: or(null, integer(0, 255)),
  sdpMid: or(null, text(0, 64)),
});
const ofBrowser = { offer: description, answer: description, candidate: { candidate } };
const rtcSignal = variant(ofBrowser);
const signalPayload = object({ sequence: integer(0), signal: variant({ knock: {}, want: {}, ...ofBrowser }) });

/** The signals that the browser generates. */
export type RtcSignal = ReturnType<typeof rtcSignal>;
export type SignalPayload = ReturnType<typeof signalPayload>;

export function parseRtcSignal(data: unknown): RtcSignal | undefined {
  return fitting(rtcSignal, data);
}

export function parseSignalPayload(text: string): SignalPayload | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  return fitting(signalPayload, parsed);
}

export function formatSignalPayload(payload: SignalPayload): string {
  return JSON.stringify(payload);
}
