/**
 * Connects a lab to the tabs of one cluster in this browser: announces that the lab is listening, and records their
 * reports.
 *
 * The lab shows the tabs LAG_MS behind the present, so that the reports for the time shown are complete.
 */

import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabOptions } from "../model/worlds/options.ts";
import { RecordedTime } from "../model/time/recorded-time.ts";
import { type LabCall, SpeechReader, sealCall } from "../model/tabs/tab-reports.ts";
import { TabRecording } from "../model/tabs/tab-recording.ts";
import type { Flight } from "../model/worlds/world.ts";
import { tabMark, tabName } from "../../components/tab-marks.ts";
import { books } from "../../shop/books.ts";
import { randomHex } from "../../state/hash.ts";
import { plainCart } from "../carts/cart-text.ts";
import { commonNow } from "./shared-clock.ts";
import { openLabChannel } from "./lab-channel.ts";

const HEARTBEAT_MS = 150;
const LAG_MS: Millis = 350;

export class TabsVisit {
  readonly cluster: string;
  readonly recording: TabRecording;
  readonly time: RecordedTime;
  readonly #channel: BroadcastChannel;
  readonly #reader = new SpeechReader();
  readonly #lab = randomHex(16);
  readonly #startedAt = commonNow();
  readonly #still = matchMedia("(prefers-reduced-motion: reduce)");
  #timer: ReturnType<typeof setInterval> | undefined;
  #more: () => void = () => undefined;
  #refused: (message: string) => void = () => undefined;

  constructor(cluster: string) {
    this.cluster = cluster;
    this.recording = new TabRecording(this.#startedAt, {
      nameOf: tabName,
      ask: (node, number, act) => this.#say({ kind: "do", lab: this.#lab, number, node, act }),
      look: (key) => this.#say({ kind: "look", lab: this.#lab, key }),
      refused: (message) => this.#refused(message),
    });
    this.time = new RecordedTime(this.recording, () => commonNow() - this.#startedAt - LAG_MS);
    this.#channel = openLabChannel(cluster);
  }

  /**
   * Starts to listen. Calls `more` when there is more to show, and `refused` with the reason when an action
   * was not done.
   */
  listen(more: () => void, refused: (message: string) => void): void {
    this.#more = more;
    this.#refused = refused;
    if (this.#timer !== undefined) return;
    this.#channel.onmessage = ({ data }: MessageEvent<unknown>) => this.#onMessage(data);
    this.#timer = setInterval(() => this.#beat(), HEARTBEAT_MS);
    this.#beat();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#channel.close();
  }

  get options(): LabOptions {
    return this.time.world.options;
  }

  markOf(node: string): number {
    return tabMark(node).mark;
  }

  /** The titles in a cart of the shop; undefined if the value is not a cart. */
  titlesIn(value: string): string[] | undefined {
    const items = plainCart(value)?.items;
    return items && [...items.keys()].map((item) => books.find(({ id }) => id === item)?.title ?? item);
  }

  get flightsShown(): readonly Flight[] {
    return this.time.flightsShown(this.#still.matches);
  }

  #beat(): void {
    this.recording.pump(commonNow());
    this.#say({ kind: "listening", lab: this.#lab });
    this.#more();
  }

  #onMessage(data: unknown): void {
    // Ignore the results of actions that other labs asked for.
    const speech = this.#reader.read(data);
    if (speech?.kind === "done" && speech.lab !== this.#lab) return;
    this.recording.take(speech, commonNow());
  }

  #say(call: LabCall): void {
    this.#channel.postMessage(sealCall(call));
  }
}
