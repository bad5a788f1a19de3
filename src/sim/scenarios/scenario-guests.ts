/** The scenario commands for guests: `guest`, `role`, `revoke`, `user` and `forge`. `README.md` explains them. */

import { Prng } from "../../base/prng.ts";
import type { AccessChange, GrantId, GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import { guestId, isGuestId } from "../../core/dynamo/protocol/person.ts";
import { userIn, userKey, withScopes } from "../../core/extensions/access/user-record.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { EMPTY } from "../../core/dynamo/replica/dvvset.ts";
import { grantId } from "../guests/classroom.ts";
import { CLAIM_NAMES, FALSE_CLAIMS } from "../guests/false-claims.ts";
import { RawLinks } from "../guests/raw-links.ts";
import { WALL_START } from "../world/host.ts";
import type { ScenarioClients } from "./scenario-clients.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";
import { ScenarioError, duration, idOf, numbersOf } from "./scenario-words.ts";

export class ScenarioGuests {
  readonly #cluster: ScenarioCluster;
  readonly #clients: ScenarioClients;
  readonly #links: RawLinks;
  readonly #prng = Prng.fromNumber(2);
  /** The shared grant of each role. */
  readonly #grants = new Map<string, GrantId>();
  readonly #admitted = new Set<NodeId>();
  /** The callbacks of forged puts, whose replies the guest's own node does not expect. */
  readonly #forged = new Map<RequestId, (result: ClientResult) => void>();

  constructor(cluster: ScenarioCluster, clients: ScenarioClients) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#links = new RawLinks(cluster.simulator);
    cluster.afterStep = (node, event, effects) => this.#onStep(node, event, effects);
  }

  /** Returns false if the command is not about guests. */
  request(first: string, words: readonly string[]): boolean {
    const [verb, ...rest] = words;
    if (first === "guest") this.#open(words);
    else if (verb === "role") this.#setRole(first, rest);
    else if (verb === "revoke") this.#revoke(first, rest);
    else if (verb === "user") this.#changeUser(first, rest);
    else if (verb === "forge") this.#forge(first, rest);
    else return false;
    return true;
  }

  #open([name = "", role = "", ...rest]: readonly string[]): void {
    const expiresAt = WALL_START + this.#cluster.simulator.now + duration(optionIn(rest, "expires") ?? "1000h");
    const grant = this.#grants.get(role) ?? grantId(this.#prng.hex(6), expiresAt);
    this.#grants.set(role, grant);
    const person = personNamed(name);
    const id = guestId(person, "0000");
    const asUser = numbersOf(rest).has("user") && { personalGrant: undefined, issuedAt: WALL_START };
    const pass = (): GuestPass => ({
      person,
      role,
      scopes: [],
      grant,
      personalGrant: this.#admitted.has(id) ? undefined : name,
      ...asUser,
    });
    this.#cluster.light([name, ...rest], { id, pass });
  }

  #setRole(member: string, [name = "", ...rest]: readonly string[]): void {
    const [read, write, tables, checked] = ["read", "write", "tables", "checked"].map((right) =>
      optionIn(rest, right)?.split(","),
    );
    const [requestsPerSecond, bytesPerSecond] = ["requests", "bytes"].map((limit) => numbersOf(rest).get(limit));
    const storedBytes = numbersOf(rest).get("stored");
    const role = { read, write, tables: { write: tables }, limits: { requestsPerSecond, bytesPerSecond, storedBytes } };
    this.#change(member, { kind: "set-role", name, role: { ...role, checked } });
  }

  #changeUser(member: string, [name = "", ...rest]: readonly string[]): void {
    const [node, key] = [this.#cluster.node(member), userKey(personNamed(name))];
    const [add = [], remove = []] = ["add", "remove"].map((change) => optionIn(rest, change)?.split(","));
    const wall = Math.floor(this.#cluster.simulator.wallAt(node));
    const record = withScopes(userIn(this.#clients.get(node, key, rest) ?? EMPTY), { add, remove }, wall);
    const endedAt = numbersOf(rest).has("end") ? wall : record.endedAt;
    // The put has no context, so every version stays as a sibling, which is the hardest case for the merge.
    this.#clients.request(member, ["put", key, JSON.stringify({ ...record, user: name, endedAt }), ...rest]);
  }

  #revoke(member: string, [what, name = "", how]: readonly string[]): void {
    if (what === "person" && isGuestId(this.#cluster.node(name)))
      return this.#change(member, { kind: "revoke-person", person: personNamed(name) });
    const grant = what === "grant" ? this.#grants.get(name) : undefined;
    if (grant === undefined)
      throw new ScenarioError('revoke needs "person" and a guest, or "grant" and the role of a guest');
    this.#change(member, { kind: "revoke-grant", grant, keepGuests: how === "keep-guests" });
  }

  #change(member: string, change: AccessChange): void {
    const { simulator } = this.#cluster;
    const node = this.#cluster.node(member);
    this.#clients.awaitAnswer(node, false, (answer) =>
      simulator.changeAccess(node, change, (result) => {
        if (result.outcome === "failed") return answer(result.code, `failed ${result.code}`);
        const unconfirmed = result.unconfirmed.map((each) => simulator.nameOf(each)).join(" ");
        answer(unconfirmed === "" ? "ok" : "unconfirmed", `changed; unconfirmed: ${unconfirmed || "nobody"}`);
      }),
    );
  }

  #forge(name: string, [word, text = "", value = "", via, memberName, ...rest]: readonly string[]): void {
    const guest = this.#cluster.node(name);
    const claim = CLAIM_NAMES.find((each) => each === word);
    if (claim === undefined || via !== "via" || !isGuestId(guest))
      throw new ScenarioError(`expected GUEST forge CLAIM KEY VALUE via MEMBER, with one of ${CLAIM_NAMES.join(", ")}`);
    const [key, member, prng] = [text as Key, this.#cluster.node(memberName), this.#prng];
    const sources = { prng, known: this.#links.recordOf(key), victim: member };
    const put = FALSE_CLAIMS[claim](this.#links.putOf(guest, key, value, prng), sources);
    this.#cluster.onForged(guest, put);
    this.#clients.sendRequest(guest, rest.includes("later"), (done) => {
      this.#forged.set(put.request, done);
      this.#links.send(guest, member, put);
    });
  }

  #onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    this.#links.onStep(node, effects);
    if (!isGuestId(node) || event.kind !== "message-received") return;
    if (this.#cluster.simulator.standingOf(node)?.type === "admitted") this.#admitted.add(node);
    if (event.message.kind === "coordinate-reply") this.#forged.get(event.message.request)?.(event.message.result);
  }
}

function personNamed(name: string): string {
  return idOf(name).slice(0, 20);
}

function optionIn(words: readonly string[], name: string): string | undefined {
  return words.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
}
