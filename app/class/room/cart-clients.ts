/**
 * The application that runs at each student's node. Every change reads the cart and writes it back with the context of
 * that read. If the read returns siblings, nothing is written until a student merges them.
 *
 * Changes at nodes that can reach each other wait in one queue. Otherwise thirty students who tap at once would create
 * dozens of siblings, and hide the two that the network partition causes.
 */

import type { PutContext } from "../../lab/model/worlds/actions.ts";
import type { Answer, CartCluster } from "./cart-cluster.ts";
import { type Action, type Book, type OwnNode, type Side, type Version, booksIn } from "./room-messages.ts";

type Request = Exclude<Action, { do: "sit" }>;
type Change = Exclude<Request, { do: "read" }>;

export interface Client extends Pick<OwnNode, "isBusy" | "cart" | "result"> {
  readonly node: string;
  /** The context that replaces the versions in `cart`. */
  context: PutContext;
}

export interface Surroundings {
  quorum(): number;
  /** The node's side of the cut; undefined while the network is whole. */
  sideOf(node: string): Side | undefined;
  /** `news` completes a sentence that starts with the student's name. */
  onNews(node: string, news: string): void;
  onSiblings(node: string, siblings: readonly Version[]): void;
  onWritten(version: Version, replaced: readonly Version[]): void;
}

export class CartClients {
  readonly #cluster: CartCluster;
  readonly #room: Surroundings;
  /** Each client has at most one request, so the number of nodes bounds both collections. */
  readonly #queue = new Map<Client, Change>();
  readonly #changing = new Set<Client>();
  #versions = 0;

  constructor(cluster: CartCluster, room: Surroundings) {
    this.#cluster = cluster;
    this.#room = room;
  }

  /** The client must not be busy. */
  perform(client: Client, request: Request): void {
    client.isBusy = true;
    if (request.do === "read") return this.#read(client, request);
    this.#queue.set(client, request);
    this.#startChanges();
  }

  #startChanges(): void {
    for (const [client, change] of this.#queue) {
      const side = this.#room.sideOf(client.node);
      if ([...this.#changing].some(({ node }) => this.#room.sideOf(node) === side)) continue;
      this.#queue.delete(client);
      this.#changing.add(client);
      this.#read(client, change);
    }
  }

  #read(client: Client, request: Request): void {
    const r = this.#room.quorum();
    this.#cluster.get(client.node, r, (answer) => {
      if (answer.outcome === "ok") return this.#onRead(client, request, answer.versions);
      // A side without owners cannot read the cart until it has written one. It still accepts writes, as Dynamo does.
      const canWrite = lacksOwners(answer, r) && (client.cart?.length ?? 0) <= 1;
      if (canWrite && request.do !== "read" && request.do !== "merge")
        return this.#change(client, request, " No owner answered, so this builds on the cart that you last saw.");
      const next = request.do !== "read" ? " Nothing was written." : canWrite ? " You can still add a book." : "";
      this.#finish(client, `The read failed: ${failureWords(answer, "R", r)}${next}`, "could not read the cart");
    });
  }

  #onRead(client: Client, request: Request, versions: readonly Version[]): void {
    client.cart = [...versions];
    client.context = "seen";
    const read = versionWords(versions);
    if (versions.length > 1) this.#room.onSiblings(client.node, versions);
    if (request.do === "merge") {
      if (versions.length > 1 && versions.map(({ number }) => number).join() === request.versions.join()) {
        const books = booksIn(versions).filter((book) => request.books.includes(book));
        this.#write(client, books, `merged ${read}`);
      } else this.#finish(client, `The cart has changed: your node now reads ${read}. Nothing was written.`);
    } else if (versions.length > 1) {
      const written = request.do === "read" ? "" : " Your change was not written. Merge them first.";
      this.#finish(client, `Your read returned ${versions.length} siblings.${written}`);
      this.#room.onNews(client.node, `read ${versions.length} siblings`);
    } else if (request.do === "read") {
      this.#finish(client, `You read ${read}.`);
      this.#room.onNews(client.node, `read ${read}`);
    } else this.#change(client, request, "");
  }

  #change(client: Client, { do: how, book }: Exclude<Change, { do: "merge" }>, note: string): void {
    const books = booksIn(client.cart ?? []);
    const others = books.filter((each) => each !== book);
    if (books.includes(book) === (how === "add"))
      this.#finish(client, `${book} is ${how === "add" ? "already" : "not"} in the cart. Nothing was written.`);
    else if (how === "add") this.#write(client, [...others, book], `added ${book}`, note);
    else this.#write(client, others, `removed ${book}`, note);
  }

  #write(client: Client, books: Book[], did: string, note = ""): void {
    const { node, cart: replaced = [] } = client;
    const w = this.#room.quorum();
    const version = { number: ++this.#versions, by: node, side: this.#room.sideOf(node), books };
    this.#cluster.put(version, client.context, w, (answer) => {
      if (answer.outcome !== "ok") {
        const words = `The write failed: ${failureWords(answer, "W", w)} A node may have stored it all the same.`;
        return this.#finish(client, words, "could not write the cart");
      }
      client.cart = [version];
      client.context = "own";
      this.#room.onWritten(version, replaced);
      this.#room.onNews(node, `${did} (V${version.number})`);
      this.#finish(client, `You ${did}. The cart is saved as V${version.number}.${note}`);
    });
  }

  /** `failure` is the news for the projector if the request failed. */
  #finish(client: Client, words: string, failure?: string): void {
    client.isBusy = false;
    client.result = { words, isFailure: failure !== undefined };
    if (failure !== undefined) this.#room.onNews(client.node, failure);
    if (this.#changing.delete(client)) this.#startChanges();
  }
}

function versionWords(versions: readonly Version[]): string {
  return versions.map(({ number }) => `V${number}`).join(" and ") || "an empty cart";
}

/** Whether a read failed although enough nodes replied, because all of them were fallback nodes without the cart. */
function lacksOwners({ outcome, report }: Answer, r: number): boolean {
  return outcome === "quorum" && report !== undefined && report.answered.length >= r;
}

function failureWords(answer: Answer, letter: "R" | "W", quorum: number): string {
  const { outcome, report } = answer;
  if (outcome === "not-ready") return "your node is still joining the ring. Try again in a moment.";
  if (outcome !== "quorum") return `your node reported the error “${outcome}”.`;
  if (letter === "R" && lacksOwners(answer, quorum))
    return "no owner of the cart answered, and the nodes that did have no copy.";
  const replies = `${letter} = ${quorum} ${quorum === 1 ? "reply" : "replies"}`;
  // A read that cannot succeed fails at once, even before the student's own node has answered, so it has no count.
  const why = letter === "W" && report?.counted ? `got ${report.answered.length}` : "too few nodes can be reached";
  return `it needed a quorum of ${replies}, but ${why}.`;
}
