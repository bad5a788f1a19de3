/** A guest that works for the bank. Its role covers the bank's tables, and its requests are judged like all others. */

import { guestId, operationPrefix } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { writesItems } from "../../core/tables/request-kinds.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { grantId } from "../guests/classroom.ts";
import type { Testbed } from "../workload.ts";
import { WALL_START } from "../world/host.ts";

const PERSON = "7e11e".repeat(4);
const ROLE = "teller";
/** No jump of a member's clock reaches this time. */
const EXPIRES_AT = WALL_START + 3_650 * 86_400_000;

export class Teller {
  /** Two tabs, so that a retry can come from another tab than the first attempt. */
  readonly tabs: NodeId[] = [];
  readonly #testbed: Testbed;
  readonly #tables: readonly string[];

  constructor(testbed: Testbed, tables: readonly string[]) {
    this.#testbed = testbed;
    this.#tables = tables;
  }

  /** Sets the teller's role, and opens its tabs unless they are open. */
  hire(): void {
    const { simulator, plan, prng } = this.#testbed;
    const { founder } = simulator;
    this.#setRole();
    const grant = grantId(PERSON.slice(0, 12), EXPIRES_AT);
    while (this.tabs.length < 2) {
      const number = this.tabs.length;
      this.tabs.push(
        simulator.add({
          name: `teller${number}`,
          id: guestId(PERSON, `000${number}`),
          config: { ...plan.cluster.config, capacity: 0, linksMax: prng.between(1, 3) },
          seeds: [founder],
          light: true,
          pass: () => ({ person: PERSON, role: ROLE, scopes: [], grant, personalGrant: undefined }),
        }),
      );
    }
  }

  /** Retries while the founder is still starting. */
  #setRole(): void {
    const { simulator } = this.#testbed;
    const role = { tables: { write: this.#tables } };
    simulator.changeAccess(simulator.founder, { kind: "set-role", name: ROLE, role }, ({ outcome }) => {
      if (outcome !== "changed") simulator.after(1_000, () => this.#setRole());
    });
  }

  newOperation(): string {
    return operationPrefix(PERSON) + this.#testbed.prng.hex(8);
  }

  /** Whether the request is a write with an id from `newOperation`. */
  owns(request: TableRequest): boolean {
    return writesItems(request) && request.operation.startsWith(operationPrefix(PERSON));
  }
}
