/**
 * Short codes for joining a class in the demo. A code stands for a guest link; the server accepts no other kind.
 *
 * The teacher's page registers its link every few seconds, together with a key that only it knows. The code is a hash
 * of both. So it is the same after a restart although nothing is stored on disk, and a student who knows the code and
 * the link can neither withdraw it nor register another link under it.
 *
 * A code has 40 bits. Client addresses are hashed into a fixed number of sources, each with a limit on wrong codes,
 * so even an attacker with many addresses gets 128 guesses a second: over a century for an even chance at one class.
 */

import { createHash, randomBytes } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { text as textOf } from "node:stream/consumers";
import * as v from "valibot";
import { TokenBucket } from "../../base/token-bucket.ts";
import { answerText } from "./static-files.ts";

/** Crockford's base 32, which has no I, L, O or U. */
const ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const CODE_LENGTH = 8;
const BODY_BYTES_MAX = 4_096;
const SOURCES = 64;
/** A whole lecture hall may share one address. */
const WRONG_BURST = 100;
const WRONG_PER_SECOND = 2;
const CODES_PER_SOURCE_MAX = 32;
/** A code ends if the teacher's page has not renewed it for this long. */
const LEASE_MS = 600_000;

const word = (lengthMax: number) => v.pipe(v.string(), v.regex(/^[\w-]+$/), v.maxLength(lengthMax));
const requestSchema = v.variant("do", [
  v.strictObject({ do: v.literal("find"), code: v.string() }),
  v.strictObject({ do: v.picklist(["open", "close"]), cluster: word(64), grant: word(2_048), key: word(64) }),
]);

type Reply = readonly [status: number, text: string];

interface Entry {
  readonly hash: string;
  /** The cluster and the grant, as JSON. */
  readonly link: string;
  readonly source: number;
  readonly endsAtMs: number;
}

export class JoinCodes {
  /** By code. At most CODES_PER_SOURCE_MAX for each source. */
  readonly #entries = new Map<string, Entry>();
  readonly #wrong = Array.from({ length: SOURCES }, () => new TokenBucket(WRONG_PER_SECOND, WRONG_BURST, 0));
  readonly #salt = randomBytes(16);

  /** Handles a POST. Requiring JSON keeps pages of other origins out, because it needs a CORS preflight. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { headers, socket } = request;
    if (headers["content-type"] !== "application/json" || !(Number(headers["content-length"]) <= BODY_BYTES_MAX))
      return answerText(response, 400, `Send JSON of at most ${BODY_BYTES_MAX} bytes.`, { Connection: "close" });
    const [status, text] = this.reply(await textOf(request), socket.remoteAddress ?? "", performance.now());
    answerText(response, status, text, { "Cache-Control": "no-store" });
  }

  reply(body: string, address: string, nowMs: number): Reply {
    const { success, output: asked } = v.safeParse(v.pipe(v.string(), v.parseJson(), requestSchema), body);
    if (!success) return [400, "The request is malformed."];
    const source = createHash("sha256").update(this.#salt).update(address).digest()[0]! % SOURCES;
    for (const [code, { endsAtMs }] of this.#entries) if (endsAtMs <= nowMs) this.#entries.delete(code);
    if (asked.do === "find") return this.#find(asked.code, this.#wrong[source]!, nowMs);

    const link = JSON.stringify({ cluster: asked.cluster, grant: asked.grant });
    const digest = createHash("sha256").update(link).update(asked.key).digest();
    const code = Array.from(digest.subarray(0, CODE_LENGTH), (byte) => ALPHABET[byte % ALPHABET.length]).join("");
    const [hash, known] = [digest.toString("hex"), this.#entries.get(code)];
    if (asked.do === "close") {
      if (known?.hash === hash) this.#entries.delete(code);
      return [200, "closed"];
    }
    const isFull = [...this.#entries.values()].filter((each) => each.source === source).length >= CODES_PER_SOURCE_MAX;
    if (known === undefined ? isFull : known.hash !== hash) return [503, "The server has no room for this code."];
    this.#entries.set(code, { hash, link, source: known?.source ?? source, endsAtMs: nowMs + LEASE_MS });
    return [200, code];
  }

  #find(code: string, wrong: TokenBucket, nowMs: number): Reply {
    // Without an allowance, a right code is refused too. Otherwise the limit would not slow down guessing.
    if (!wrong.tryTake(1, nowMs)) return [429, "Too many wrong codes."];
    const entry = this.#entries.get(code);
    if (entry === undefined) return [404, "No class has this code."];
    wrong.take(-1, nowMs);
    return [200, entry.link];
  }
}
