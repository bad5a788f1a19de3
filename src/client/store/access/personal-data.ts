/**
 * Stands between a store's `Device` and the disk that it shares with the other tabs of its person. It decides when the
 * store may use that disk, and implements `Store.signOut`.
 *
 * The tab that signs out checks the outbox, notifies the other tabs, and deletes the person's entries. There is no
 * lock, so another tab may write until the notice arrives. That tab then deletes what it has written. Outbox entries
 * are deleted only with `discardUnsent`, so a write that races with the check is sent when its person returns.
 */

import type { SignOutOptions } from "../../api.ts";
import { StorageError, UnsentWritesError } from "../../../base/errors.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { FLAG, FUNCTION, type Kinds, parseOptions } from "../../../host/driver/arguments.ts";
import {
  type DeviceDisk,
  type DeviceEntry,
  type DeviceListener,
  LostDatabaseError,
  adviceAfter,
  UNLISTED,
} from "../../../host/driver/device-disk.ts";
import { namesOfFiles } from "../../offline/device-files.ts";
import type { DeviceMarks } from "../../offline/device-marks.ts";
import type { Device } from "../../offline/device.ts";
import { isOutboxName, readOutbox } from "../../offline/draft-log.ts";
import { pause } from "../../offline/kept-requests.ts";
import { TIMED_AND_STOPPABLE } from "../call-options.ts";
import { InvalidClusterOptionsError } from "../open-options.ts";
import type { StoreHost } from "../parts.ts";

const DRAIN_MS: Millis = 5_000;
const POLL_MS: Millis = 50;
/** Announced, but never stored. Its value is `discardUnsent`. */
const NOTICE = "signed-out";
/** The entry that `Device` stores once it has met the cluster. */
const MET = "met";
const WHY = "the user has signed out";
const ERASED = "the account has been deleted";
const NOTHING = "Nothing was changed.";
const OPTIONS: Kinds<SignOutOptions> = {
  discardUnsent: FLAG,
  confirm: FUNCTION,
  timeoutMs: TIMED_AND_STOPPABLE.timeoutMs,
};

export class PersonalData {
  readonly #host: StoreHost;
  readonly #device: Device;
  readonly #marks: DeviceMarks;
  readonly #closeStore: (why: string) => Promise<void>;
  /** The names of the entries that this tab has written, and not deleted since. */
  readonly #written = new Set<string>();
  #disk: DeviceDisk | undefined;
  #listener: DeviceListener | undefined;
  #stopWaiting: (() => void) | undefined;
  /** Whether the disk is known to have had this person's entries. */
  #wasStored = false;
  #isDeleted = false;
  #leaving: { readonly discards: boolean; readonly isCaller: boolean } | undefined;
  #failure: StorageError | undefined;
  #sessionEnded: Promise<void> | undefined;
  /** Set if the login has named nobody or another user. It resolves when the store has closed. */
  #closedByLogin: Promise<void> | undefined;

  constructor(host: StoreHost, device: Device, marks: DeviceMarks, closeStore: (why: string) => Promise<void>) {
    this.#marks = marks;
    this.#host = host;
    this.#device = device;
    this.#closeStore = closeStore;
  }

  /** Never rejects. Called again when the page is restored. */
  async open(): Promise<void> {
    const { device, guest, light } = this.#host.parts();
    const disk = (this.#disk = this.#ownDisk());
    this.#isDeleted = false;
    disk?.open({
      changed: (entries) => {
        const notice = entries.find(([name]) => name === NOTICE);
        if (notice === undefined) this.#listener?.changed(entries);
        else void this.#leave(notice[1] === true, false);
      },
      forgotten: () => {
        this.#wasStored = false;
        this.#isDeleted = true;
        this.#disk = undefined;
        this.#listener?.forgotten();
      },
      outdated: () => this.#listener?.outdated?.(),
      lost: (isLost) => {
        this.#listener?.lost?.(isLost);
        // The keyring has failed together with the disk, and the status would go on saying so.
        if (!isLost && guest?.credentials.isRemembered === false)
          void guest.credentials.reload().then(this.#host.statusChanged);
      },
    });
    if (disk === undefined || device === undefined) return this.#device.open(undefined);
    if (guest?.mayUseDevice === false) {
      this.#stopWaiting = guest.onChange(() => {
        if (!guest.mayUseDevice) return;
        this.#stopWaiting?.();
        void this.#device.open(this.#guarded(disk));
      });
      return this.#device.open(undefined);
    }
    // A page in the back/forward cache misses the notice. A guest finds out from its keyring.
    if (light === true && guest === undefined && this.#wasStored)
      disk.read(MET).then(
        ({ length }) => (length > 0 ? undefined : this.#leave(false, false)),
        () => undefined,
      );
    return this.#device.open(this.#guarded(disk));
  }

  async signOut(given: unknown): Promise<void> {
    const { discardUnsent = false, confirm, timeoutMs } = parseOptions("signOut", given, OPTIONS, NOTHING, "refused");
    const { clock, light, guest } = this.#host.parts();
    if (light !== true)
      throw new InvalidClusterOptionsError(
        `A member cannot sign out, because its replica of the data would stay in this browser. ${NOTHING} ` +
          "Close the store and call `forgetCluster`.",
      );
    // By default, the wait lasts as long as a slow link makes progress.
    const timing = timeoutMs === undefined ? this.#host.driver().silence : clock;
    const endsAt = timing.now() + (timeoutMs ?? DRAIN_MS);
    while (this.#leaving === undefined) {
      if (this.#closedByLogin !== undefined) return this.#signOutAfterClose(discardUnsent, confirm);
      this.#host.assertOpen();
      const { unsent, refused } = discardUnsent ? { unsent: 0, refused: 0 } : await this.#backlog();
      if (this.#leaving !== undefined) break;
      if (this.#closedByLogin !== undefined) continue;
      this.#host.assertOpen();
      if (unsent + refused === 0) break;
      if (refused > 0 || this.#device.contact.isCutOff || timing.now() >= endsAt) {
        const error = new UnsentWritesError(unsent, refused);
        if (confirm === undefined) throw error;
        return (await confirm(error)) === true ? this.signOut({ discardUnsent: true }) : undefined;
      }
      await pause(clock, POLL_MS);
    }
    await this.#leave(discardUnsent, true);
    // An erasure has closed the store without ending the application's session.
    if (guest?.erasure !== undefined) this.#sessionEnded ??= guest.endSession?.();
    if (this.#failure !== undefined) throw this.#failure;
    await this.#sessionEnded;
  }

  /** The user has been erased and is never admitted again, so its unsent writes are of no use either. Never rejects. */
  erase(): Promise<void> {
    if (this.#leaving === undefined) {
      this.#leaving = { discards: true, isCaller: true };
      this.#disk?.announce([[NOTICE, true]]);
    }
    return this.#closeStore(ERASED);
  }

  /** Follows `Device.close`. Closes the disk within this task, unless there is data to delete. Never rejects. */
  async close(hasDeparted = false): Promise<void> {
    const [disk, leaving] = [this.#disk, this.#leaving];
    this.#stopWaiting?.();
    this.#disk = this.#listener = undefined;
    if (leaving === undefined && !hasDeparted) return disk?.close();
    try {
      // The grant goes first, so that nobody can start offline as this person if the page closes now.
      await this.#host.parts().guest?.credentials.forget();
      const names = await this.#namesToDelete(disk);
      const rows = new Map(await readOutbox({ read: (prefix) => this.#read(disk, prefix) }));
      const unsentFiles = [...rows.values()].flatMap(({ file, isOnServer }) =>
        file && !isOnServer ? file.prefix : [],
      );
      const isUnsent = (name: string) =>
        isOutboxName(name) ? !rows.get(name)?.isOnServer : unsentFiles.some((prefix) => name.includes(prefix));
      const deleted = names.filter((name) => leaving?.discards === true || !isUnsent(name));
      if (deleted.length > 0)
        await disk?.write(
          deleted.map((name) => [name, undefined]),
          true,
        );
      if (leaving?.isCaller) await this.#host.parts().guest?.forgetFormer?.(leaving.discards);
    } catch (error) {
      // The response that ends the session may have cleared the site's data meanwhile.
      if (this.#isDeleted) return;
      this.#failure = new StorageError(
        `The store is closed, but this browser could not delete its data (${String(error)}). ` +
          (error instanceof LostDatabaseError
            ? "Reload the page and call `forgetCluster`, or clear the site's data."
            : "Call `forgetCluster`, or clear the site's data."),
      );
    } finally {
      disk?.close();
    }
  }

  /** Empties the cache and the outbox of a closed store. The disk is not affected. */
  dropFromMemory(closing: Promise<void>): void {
    if (this.#leaving === undefined) this.#closedByLogin = closing;
    const { cache, outbox } = this.#device;
    cache.clear();
    outbox.load(outbox.deletions());
  }

  async #namesToDelete(disk: DeviceDisk | undefined): Promise<string[]> {
    // A departed member has only its cached files left to delete.
    if (this.#leaving === undefined) return namesOfFiles((prefix) => this.#read(disk, prefix));
    // A frozen tab may get the notice after the person has signed in again, so it deletes only its own entries.
    if (!this.#leaving.isCaller) return [...this.#written].filter((name) => name !== MET);
    // These two ranges are the whole disk.
    const entries = [...(await this.#read(disk, "", true)), ...(await this.#read(disk, UNLISTED, true))];
    return entries.map(([name]) => name);
  }

  #ownDisk(): DeviceDisk | undefined {
    const { device, unusedDevice, guest } = this.#host.parts();
    const whole = device ?? unusedDevice;
    return whole && (guest?.ownPart(whole) ?? whole);
  }

  /** Deleting an account closes its store this way. `endSession` is not called, because it might end another user's. */
  #signOutAfterClose(discards: boolean, confirm: SignOutOptions["confirm"]): Promise<void> {
    const signingOut = this.#closedByLogin!.then(async () => {
      const disk = (this.#disk = this.#ownDisk());
      disk?.open({ changed() {}, forgotten() {} });
      try {
        const { unsent, refused } = discards ? { unsent: 0, refused: 0 } : await this.#backlog();
        const error = unsent + refused > 0 ? new UnsentWritesError(unsent, refused) : undefined;
        if (error && confirm === undefined) throw error;
        if (error && (await confirm!(error)) !== true) return;
        this.#leaving = { discards: discards || error !== undefined, isCaller: true };
        disk?.announce([[NOTICE, this.#leaving.discards]]);
      } finally {
        await this.close();
      }
      if (this.#failure !== undefined) throw this.#failure;
    });
    // Calls take turns, because each opens and closes the disk.
    this.#closedByLogin = signingOut.catch(() => undefined);
    return signingOut;
  }

  #leave(discards: boolean, isCaller: boolean): Promise<void> {
    if (this.#leaving === undefined) {
      this.#leaving = { discards, isCaller };
      if (isCaller) {
        this.#disk?.announce([[NOTICE, discards]]);
        // The page looks signed out as soon as the store closes, so the session must not wait for the deletion.
        this.#sessionEnded = this.#host.parts().guest?.endSession?.();
        this.#sessionEnded?.catch(() => {});
      }
    }
    return this.#closeStore(WHY);
  }

  /** Reads the disk too, because this store may have no outbox, or may not have heard of another tab's last write. */
  async #backlog(): Promise<{ readonly unsent: number; readonly refused: number }> {
    const { outbox } = this.#device;
    await this.#device.flush();
    const rows = await readOutbox({ read: (prefix) => this.#read(this.#disk, prefix) }).catch((error: unknown) => {
      throw new StorageError(
        `This browser could not check for unsent writes (${String(error)}). ${NOTHING} ` +
          adviceAfter(error, "Retry, or pass `discardUnsent: true`."),
      );
    });
    const refused = rows.filter(([, row]) => row.refusal !== undefined).length;
    const unsent = rows.filter(([, row]) => row.refusal === undefined && !row.isOnServer).length;
    return {
      unsent: Math.max(unsent, outbox.count.current),
      refused: Math.max(refused, outbox.refused.size),
    };
  }

  /** A disk that has never worked, such as one that the browser blocks, counts as empty. */
  async #read(disk: DeviceDisk | undefined, prefix: string, isNamesOnly?: boolean): Promise<DeviceEntry[]> {
    try {
      return (await disk?.read(prefix, isNamesOnly)) ?? [];
    } catch (error) {
      // A lost disk may have the data of earlier visits, so a deletion fails. The check for unsent writes passes,
      // because they are not deleted, and a browser whose storage never recovers must be able to sign out.
      if (this.#wasStored || (this.#leaving !== undefined && error instanceof LostDatabaseError)) throw error;
      return [];
    }
  }

  /** The disk as `Device` sees it. While the person signs out, it accepts only the outbox entries that are kept. */
  #guarded(disk: DeviceDisk): DeviceDisk {
    const kept = (entries: readonly DeviceEntry[]) =>
      this.#leaving === undefined
        ? entries
        : entries.filter(([name, value]) => value === undefined || (isOutboxName(name) && !this.#leaving!.discards));
    return this.#marks.attach({
      open: (listener) => void (this.#listener = listener),
      read: async (prefix, isNamesOnly) => {
        const written = isNamesOnly ? [...this.#written].filter((name) => name.startsWith(prefix)) : [];
        const entries = await disk.read(prefix, isNamesOnly);
        // Another tab may have deleted what this one has written, so a long visit would collect names without end.
        const names = new Set(isNamesOnly ? entries.map(([name]) => name) : []);
        for (const name of written) if (!names.has(name)) this.#written.delete(name);
        this.#wasStored ||= entries.some(([name]) => name === MET);
        return this.#leaving === undefined ? entries : [];
      },
      write: async (given, isStrict) => {
        const entries = kept(given);
        for (const [name, value] of entries)
          if (value === undefined) this.#written.delete(name);
          else this.#written.add(name);
        await disk.write(entries, isStrict);
        this.#wasStored ||= this.#written.has(MET);
      },
      announce: (entries) => disk.announce(kept(entries)),
      close: () => undefined,
    });
  }
}
