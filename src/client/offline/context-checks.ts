/** Keeps a late write from replacing versions that the cluster has never had; `dated-bases.ts` says why. */

import { AccessError } from "../../base/errors.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { type Clock, clocksEqual, counterOf, descends, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import { endOf, isAbsence, keptGet } from "./kept-requests.ts";
import type { ReadOptions, SendOptions } from "./request-host.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { inherit } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import { type Row, UNSENT, dotOf, released, withNewDot } from "./outbox-row.ts";

type Reader = Parameters<typeof keptGet>[0];

export class ContextChecks {
  readonly #host: Reader;
  readonly #device: Device;
  /** The generation in which each entry's check began. */
  readonly #checkedIn = new WeakMap<Row, Generation>();

  constructor(host: Reader, device: Device) {
    this.#host = host;
    this.#device = device;
  }

  /** A check expires with its generation: a read that began before a new floor may include an outdated own replica. */
  isDue(row: Row): boolean {
    const { floor, generation } = this.#device.stamps;
    return hasBirthBelow(row.write, floor) && this.#checkedIn.get(row) !== generation;
  }

  /** Reads the key, and amends the entry if its context covers more than the cluster and its own `steps` have. */
  async check(row: Row, steps: readonly Row[]): Promise<void> {
    const { outbox, stamps } = this.#device;
    const { generation } = stamps;
    let found = await clockInCluster(this.#host, row.key, {});
    for (const step of steps) if (descends(found, step.write!.context)) found = joinClocks(found, step.clock);
    const checked = replacingOnly(row, found);
    this.#checkedIn.set(checked, generation);
    if (checked === row || !outbox.rowsOf(row.key).includes(row)) return;
    // The entry no longer covers its steps, so each of them would become a sibling.
    inherit(row, steps);
    outbox.amend(row, Object.assign(checked, { steps: row.steps }));
    for (const step of steps) outbox.remove(step);
  }
}

/** The same for a write that bypasses the outbox. Returns undefined if the write needs no check. */
export function withCheckedContext(
  host: Reader & { readonly device: Device },
  key: Key,
  write: ClientWrite,
  options: SendOptions,
): Promise<ClientWrite> | undefined {
  if (write.actor !== undefined || options.isChecked === true || write.context.length === 0) return undefined;
  if (!hasBirthBelow(write, host.device.stamps.floor)) return undefined;
  const reading = clockInCluster(host, key, {
    endsAt: endOf(host, options),
    ...(options.signal && { signal: options.signal }),
  });
  return reading.then((found) => ({ ...write, context: lowered(write.context, found) }));
}

async function clockInCluster(host: Reader, key: Key, options: ReadOptions): Promise<Clock> {
  try {
    return (await keptGet(host, key, options)).set.clock;
  } catch (error) {
    // A guest may be allowed to write a key that it cannot read.
    if (error instanceof AccessError && !isAbsence(error)) return [];
    throw error;
  }
}

function lowered(context: Clock, found: Clock): Clock {
  return context
    .map(({ actor, counter }) => ({ actor, counter: Math.min(counter, counterOf(found, actor)) }))
    .filter(({ counter }) => counter > 0);
}

/** The entry as a new write that replaces only versions that `found` covers. The same object if it already does. */
function replacingOnly(row: Row, found: Clock): Row {
  const write = row.write!;
  const context = lowered(write.context, found);
  if (clocksEqual(context, write.context)) return row;
  const next = {
    ...released(row),
    since: UNSENT,
    write: { ...write, context },
    clock: joinClocks(context, [dotOf(row)]),
  };
  // A dot covers all earlier dots of its actor.
  return counterOf(context, write.actor!) < dotOf(row).counter - 1 ? withNewDot(next) : next;
}
