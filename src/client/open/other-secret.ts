/**
 * Decides what a secret or a grant may open if this browser has data of its cluster id, but no record that says so. It
 * may be a new secret, the first visit since release 0.6.0, which recorded no owners, or a stranger's link.
 *
 * Limit: data of 0.6.0 has nothing that depends on the secret. It goes to the first link that neither the page's own
 * server nor the stored list of members contradicts, and a modified server can claim those members.
 */

import { NotReadyError, WrongSecretError } from "../../base/errors.ts";
import { storedView } from "../../host/browser/identity.ts";
import type { Owner } from "../../host/browser/namespaces.ts";
import { deadline, pageClock } from "../../host/browser/page-clock.ts";
import { SAME_BROWSER } from "../../host/browser/signaling.ts";
import { clusterSlots, slotDatabaseName } from "../../host/browser/slots.ts";
import {
  type SuccessionReply,
  type SuccessionRequest,
  parseSuccessionReply,
  successionCheck,
} from "../../host/wire/secret-succession.ts";
import { pause } from "../offline/kept-requests.ts";
import { random } from "../store/access/secret.ts";
import type { Claimant } from "./own-namespace.ts";

/** A new secret has to wait for its proof, however slow the line. */
const PROOF_MS = 15_000;
/** An opening that can do without an answer waits only this long. */
const HINT_MS = 5_000;
const POLL_MS = 50;

/** Without a namespace, the claimant gets one of its own. */
type Verdict = Partial<Pick<Owner, "namespace" | "doubt">>;

/**
 * Rejects with a `NotReadyError` if no server says whether the secret is a new one, and with a `WrongSecretError` if
 * data without an owner is evidently another cluster's. In both cases an empty store could hide the user's data.
 */
export async function judge(claimant: Claimant, owners: readonly Owner[], hasUnownedData: boolean): Promise<Verdict> {
  const { cluster, kind, key } = claimant;
  if (claimant.isNew === true) return {};
  const others = owners.filter((owner) => owner.key !== key);
  const isKnown = others.length < owners.length;
  const known = others.map((owner) => owner.key);
  const check = successionCheck(cluster, { isPin: kind === "pin", next: key, known }, random(32));
  const servers = claimant.seeds.filter((seed) => seed !== SAME_BROWSER);

  /** Whether the data in the first namespace is the claimant's. Undefined if nothing shows it. */
  async function ownsEarlierData(): Promise<boolean | undefined> {
    if (servers.length === 0) return undefined;
    // The server that delivers the page's code could read the data anyway.
    const origin = `${location.origin.replace("http", "ws")}/`;
    const home = servers.find((seed) => seed.startsWith(origin)) ?? `${origin}signal`;
    const [reply, hasMembers] = await Promise.all([ask(home, check.request, HINT_MS), leadsToKnownMembers(claimant)]);
    return reply === undefined || reply.pin === null ? hasMembers : check.isCurrent(reply);
  }

  if (hasUnownedData && !isKnown) {
    const owns = await ownsEarlierData();
    if (owns !== false) return { namespace: cluster, doubt: owns ? undefined : "data" };
    throw new WrongSecretError(
      `This browser has data of the cluster ${cluster} from an earlier release, but the link leads to other nodes or ` +
        "has another secret. Nothing was opened or sent. Open the cluster's usual link. If that is this one, open it " +
        `once with the seed "${SAME_BROWSER}", which assigns the data to its secret.`,
    );
  }

  const asking = servers.map((server) => ask(server, check.request, isKnown ? HINT_MS : PROOF_MS));
  const proofs = asking.map(async (asked) => {
    const reply = await asked;
    const replaced = reply && check.replaced(reply);
    return others.find((owner) => owner.key === replaced) ?? Promise.reject(new Error("no proof"));
  });
  const predecessor = await Promise.any(proofs).catch(() => undefined);
  if (predecessor !== undefined) return { namespace: predecessor.namespace };
  if (others.some(({ doubt }) => doubt === "data") && (await ownsEarlierData()) === true) return { namespace: cluster };
  const replies = (await Promise.all(asking)).filter((reply) => reply !== undefined);
  if (servers.length > 0 && replies.length === 0 && !isKnown)
    throw new NotReadyError(
      `This browser has data of the cluster ${cluster} under another secret, and no server is reachable to confirm ` +
        "that the link's secret has replaced it. Nothing was opened, and the data is safe. Retry when online.",
    );
  return replies.some(check.isCurrent) ? {} : { doubt: "secret" };
}

/** Resolves with undefined if the server does not answer. */
function ask(address: string, request: SuccessionRequest, withinMs: number): Promise<SuccessionReply | undefined> {
  return new Promise<SuccessionReply | undefined>((resolve) => {
    const socket = new WebSocket(address);
    const end = (reply?: SuccessionReply): void => {
      cancel();
      socket.close();
      resolve(reply);
    };
    const cancel = deadline(pageClock, withinMs, end);
    socket.addEventListener("open", () => socket.send(JSON.stringify(request)));
    socket.addEventListener("message", ({ data }) => end(parseSuccessionReply(data)));
    socket.addEventListener("close", () => end());
  }).catch(() => undefined);
}

/** Whether the link's cluster has a member that this browser's nodes know. Undefined if nobody is there to ask. */
async function leadsToKnownMembers({ cluster, probe }: Claimant): Promise<boolean | undefined> {
  if (probe === undefined) return undefined;
  const slots = (await clusterSlots()).get(cluster) ?? [];
  const views = await Promise.all(slots.map((slot) => storedView(slotDatabaseName(cluster, slot)).catch(() => {})));
  const known = new Set(views.flatMap((view) => view?.members.map(({ node }) => node) ?? []));
  if (known.size === 0) return undefined;
  const { store, transport } = await probe();
  try {
    for (const endsAt = pageClock.now() + HINT_MS; pageClock.now() < endsAt; await pause(pageClock, POLL_MS)) {
      const { seedNode, present, isDialing } = transport;
      const members = store.nodes().filter(({ self }) => !self);
      // A server's refusal counts for more than the word of some tab in its room.
      const isAdmitted = seedNode === undefined || transport.linkOf(seedNode) !== undefined;
      if (isAdmitted && members.length > 0) return members.some(({ node }) => known.has(node));
      if (seedNode !== undefined && isAdmitted && known.has(seedNode)) return true;
      if (!isDialing && seedNode === undefined && present.length === 0) return undefined;
    }
    return transport.seedNode === undefined ? undefined : false;
  } finally {
    await store.close();
  }
}
