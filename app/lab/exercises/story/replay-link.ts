/** Encodes a story for a URL: "2.", and then its deflated JSON and a CRC-32 in base64url. */

import { deflateSync, inflateSync, strFromU8, strToU8 } from "fflate";
import { fromBase64UrlEncoded, toBase64UrlEncoded } from "lib0/buffer";
import * as v from "valibot";
import { CHECKSUM_LENGTH, checksumOf } from "../../homework/envelope.ts";
import { type Story, clipped, storySchema } from "./story.ts";

export const REPLAY_LENGTH_MAX = 30_000;
const JSON_BYTES_MAX = 1_000_000;
const PREFIX = "2.";

/** A story that is too large for a link has its longest texts shortened, and then loses its first steps. */
export function encodeReplay(story: Story): string {
  for (const lengthMax of [undefined, 300, 80]) {
    const clip = (name: string, value: unknown) =>
      typeof value === "string" && name !== "run" && name !== "failure" ? clipped(value, lengthMax) : value;
    const json = strToU8(JSON.stringify({ ...story, failure: clipped(story.failure) }, clip));
    const body = toBase64UrlEncoded(deflateSync(json));
    const text = PREFIX + body + checksumOf(body);
    if (text.length <= REPLAY_LENGTH_MAX && json.length <= JSON_BYTES_MAX) {
      if (v.is(storySchema, JSON.parse(strFromU8(json)))) return text;
      break;
    }
  }
  if (story.steps.length < 2) throw new Error("The failing history cannot be drawn.");
  return encodeReplay({ ...story, run: undefined, steps: lastSteps(story, Math.floor(story.steps.length / 2)) });
}

/** Returns undefined if the text is damaged or is not a replay. */
export function decodeReplay(text: string): Story | undefined {
  const body = text.slice(PREFIX.length, -CHECKSUM_LENGTH);
  if (text.length > REPLAY_LENGTH_MAX || text !== PREFIX + body + checksumOf(body)) return undefined;
  try {
    // What does not fit into `out` is dropped, and the JSON is then invalid.
    const json = inflateSync(fromBase64UrlEncoded(body), { out: new Uint8Array(JSON_BYTES_MAX) });
    return v.parse(storySchema, JSON.parse(strFromU8(json)));
  } catch {
    return undefined;
  }
}

/** The first step that remains says so, and takes over the state and the faults that the omitted steps have left. */
function lastSteps({ nodes, steps }: Story, count: number): Story["steps"] {
  const omitted = steps.slice(0, steps.length - count + 1);
  const [marks, states] = [omitted.flatMap((step) => step.marks), omitted.flatMap((step) => step.states)];
  const words = "Earlier steps are not shown.";
  const network = marks.findLast((mark) => mark.is === "network");
  const crashes = nodes
    .map((_, node) => marks.findLast((mark) => (mark.is === "crash" || mark.is === "restart") && mark.node === node))
    .flatMap((mark) => (mark?.is === "crash" ? [mark] : []));
  return [
    {
      words,
      marks: [{ is: "caption", label: words }, ...(network?.cuts.length ? [network] : []), ...crashes],
      states: nodes.map((_, node) => Object.assign({ node }, ...states.filter((each) => each.node === node)) as never),
    },
    ...steps.slice(omitted.length),
  ];
}
