/**
 * The state that lists and live values show for a window of keys. The follower counts nodes, so it reports a complete
 * result when the tabs of one browser form a quorum, or when the ring has continued without all other devices. Such a
 * result lacks whatever the others have written, so it is shown as "live" only once another device has contributed, or
 * no other device is running. Nor is it "live" while an absent member may have more (`offline/doubt.ts`).
 *
 * A window that waits for a first link stays "loading", because a false "nothing there" is worse than a delay.
 */

import type { Live } from "../../api.ts";
import type { Followed, WantedKeys } from "../../../core/extensions/follow/followed.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Device } from "../../offline/device.ts";

export type State = Live<unknown>["state"];

/** What the follower has reported. */
interface Report extends Pick<Followed, "waits" | "lacksOtherDevice"> {
  readonly state: State;
  readonly isEmpty: boolean;
}

/** How long a window waits for the reply of a reachable device, once this device's tabs have replied. */
const OTHER_DEVICE_MS: Millis = 15_000;

export class ShownState {
  value: State = "loading";
  readonly #device: Device;
  readonly #wanted: WantedKeys;
  /** Whether the device's own result was empty. Undefined unless the device has lacked a link to the others. */
  #wasEmpty: boolean | undefined;
  /** Since when the window has been waiting for the reply of a reachable device. */
  #askedAt: Millis | undefined;

  constructor(device: Device, wanted: WantedKeys) {
    this.#device = device;
    this.#wanted = wanted;
  }

  update(report: Report, now: Millis): void {
    const { state, waits, isEmpty } = report;
    if (state === "loading") return void (this.value = state);
    const device = this.#device;
    const { missesDevices } = device.contact.links;
    const mayEnd = this.value === "live" && (state !== "live" || device.contact.doubt.exists);
    // The quorum that a closed tab of this browser leaves short would have added nothing, as its disk is merged here.
    if (mayEnd && !missesDevices && device.contact.lacksOnlyOwnTabs(state === "live" || waits)) return;
    // A live window stays live while one source replaces another.
    const awaitsDevice = state === "live" && !missesDevices && this.value !== "live" && this.#awaitsDevice(report);
    if (state === "live" && !missesDevices && !awaitsDevice) {
      const { exists, waitMs } = device.contact.doubt;
      return void (this.value = !exists ? state : this.value === "loading" && waitMs > 0 ? "loading" : "offline");
    }
    if (missesDevices) this.#wasEmpty ??= isEmpty;
    const hasMissedLinks = this.#wasEmpty !== undefined;
    const mayComplete =
      awaitsDevice || (hasMissedLinks && waits && !missesDevices)
        ? now - (this.#askedAt ??= now) < OTHER_DEVICE_MS
        : hasMissedLinks && device.patienceMs(!this.#wasEmpty) + device.linkingMs > 0;
    if (this.value !== "loading" || !mayComplete) this.value = "offline";
  }

  #awaitsDevice({ lacksOtherDevice }: Report): boolean {
    const { contact } = this.#device;
    if (lacksOtherDevice !== true || !contact.isLinked) return false;
    const { prefix, isOneKey } = this.#wanted;
    const sources = isOneKey ? contact.reachableHoldersOf(prefix as Key) : [...contact.links.reachable];
    return sources.some((node) => !contact.links.isHere(node));
  }
}
