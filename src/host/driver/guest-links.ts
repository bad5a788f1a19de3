/**
 * What the guest links of one transport share: the code of their handshake, which a member loads at the first hello of
 * a guest, and the member's limits for all guests together.
 *
 * - Anybody can request a handshake, and each costs four X25519 operations. Handshakes therefore begin at a limited
 *   rate, in order of arrival. A peer that starts again loses its place, so one peer cannot use up the rate.
 * - A guest can leave replies unread and messages unfinished. Above a total size, the link that holds most is closed.
 */

import { assert } from "../../base/assert.ts";
import type { TabringError } from "../../base/errors.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { HandshakeOptions, Proof } from "../wire/handshake.ts";
import { onDemand } from "./on-demand.ts";
import type { Clock } from "./ports.ts";

/** A guest has `guest`, and every other node has `secret`. */
export interface Credentials extends Pick<HandshakeOptions, "self" | "cluster" | "secret"> {
  readonly guest?: GuestCredentials | undefined;
}

interface GuestCredentials {
  /** The guest's private key, 32 random bytes. */
  readonly key: Uint8Array;
  /** Called for every handshake. */
  readonly grant: () => string;
  /** A page has its side of the handshake in the guest's own chunk. Without it, the code is loaded separately. */
  readonly proofCode?: Pick<ProofCode, "proofOfGuest">;
}

interface GuestLinksOptions extends Credentials {
  readonly clock: Clock;
  readonly random: (count: number) => Uint8Array;
}

export interface GuestLink {
  /** The handshake's code has loaded, and it is this link's turn. */
  beginHandshake(): void;
  /** Closes the link and tells its owner. */
  fail(reason: string, error?: TabringError): void;
}

export interface GuestLinkLimits {
  /** This is also the size of a burst. */
  readonly handshakesPerSecond: number;
  readonly heldBytesMax: number;
}

const TAB_LIMITS: GuestLinkLimits = { handshakesPerSecond: 16, heldBytesMax: 32 * 1_048_576 };
/** Well below the handshake's timeout, so that a busy member does not begin handshakes that it cannot finish. */
const QUEUE_SECONDS_MAX = 4;
const EPHEMERAL_KEY_BYTES = 32;

const proofCode = onDemand("guest links", () => import("../wire/guest-proof.ts"));
type ProofCode = Awaited<ReturnType<typeof proofCode>>;

export class GuestLinks {
  readonly #options: GuestLinksOptions;
  readonly #limits: GuestLinkLimits;
  readonly #loadCode: typeof proofCode;
  #code: (Pick<ProofCode, "proofOfGuest"> & Partial<ProofCode>) | undefined;
  #isLoading = false;
  readonly #rate: TokenBucket;
  readonly #queue = new Set<GuestLink>();
  #stopTimer: (() => void) | undefined;
  readonly #held = new Map<GuestLink, number>();
  #heldBytes = 0;

  /** Tests pass their own `loadCode`. */
  constructor(options: GuestLinksOptions, limits = TAB_LIMITS, loadCode = proofCode) {
    const { self, secret, guest, clock } = options;
    assert((isGuestId(self) ? guest : secret) !== undefined, "a guest needs a grant, and any other node the secret");
    this.#options = options;
    this.#limits = limits;
    this.#loadCode = loadCode;
    this.#rate = new TokenBucket(limits.handshakesPerSecond, limits.handshakesPerSecond, clock.now());
    this.#code = guest?.proofCode;
    if (guest !== undefined && this.#code === undefined) this.#load();
  }

  /** A link may call this only after `beginHandshake`. */
  readonly proof = (prologue: Uint8Array, peer: NodeId): Proof => {
    assert(this.#code !== undefined, "a guest handshake began before its code was loaded");
    const { cluster, secret, guest, random } = this.#options;
    const exchange = { prologue, ephemeralKey: random(EPHEMERAL_KEY_BYTES) };
    return guest === undefined
      ? this.#code.proofOfMember!({ cluster, secret: secret! }, peer, exchange)
      : this.#code.proofOfGuest(guest.key, guest.grant(), exchange);
  };

  /** The link has received its first frame. */
  enqueue(link: GuestLink): void {
    // The burst counts too, because it also waits here while the code loads.
    const seconds = QUEUE_SECONDS_MAX + (this.#code === undefined ? 1 : 0);
    if (this.#queue.size >= seconds * this.#limits.handshakesPerSecond) return link.fail("too many handshakes");
    this.#queue.add(link);
    if (this.#code === undefined) this.#load();
    else this.#beginHandshakes();
  }

  /** Records the size of the link's queued and partly received messages. This may close any guest link. */
  holds(link: GuestLink, bytes: number): void {
    if (this.#options.guest !== undefined) return;
    this.#record(link, bytes);
    while (this.#heldBytes > this.#limits.heldBytesMax) {
      const [largest] = [...this.#held].reduce((most, each) => (each[1] > most[1] ? each : most));
      this.forget(largest);
      largest.fail("too much data is buffered for guests");
    }
  }

  /** The link has ended. */
  forget(link: GuestLink): void {
    this.#record(link, 0);
    this.#queue.delete(link);
    if (this.#queue.size === 0) this.#stopTimer?.();
  }

  #record(link: GuestLink, bytes: number): void {
    this.#heldBytes += bytes - (this.#held.get(link) ?? 0);
    if (bytes === 0) this.#held.delete(link);
    else this.#held.set(link, bytes);
  }

  #load(): void {
    if (this.#isLoading) return;
    this.#isLoading = true;
    this.#loadCode().then(
      (code) => {
        this.#code = code;
        this.#beginHandshakes();
      },
      (error: unknown) => {
        this.#isLoading = false;
        for (const link of [...this.#queue]) link.fail("the code for guests is missing", error as TabringError);
      },
    );
  }

  #beginHandshakes(): void {
    const { clock } = this.#options;
    const now = clock.now();
    for (const link of this.#queue) {
      if (!this.#rate.tryTake(1, now)) break;
      this.#queue.delete(link);
      link.beginHandshake();
    }
    this.#stopTimer?.();
    if (this.#queue.size > 0)
      this.#stopTimer = clock.after(Math.ceil(1_000 / this.#limits.handshakesPerSecond), () => this.#beginHandshakes());
  }
}
