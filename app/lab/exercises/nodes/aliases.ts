/** Short names for the ids in a history. They are numbered as they appear, so they stay the same as it grows. */

/** A UUID, a result of `Math.random()`, or a word. */
const TOKEN = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|0\.[\da-z]{8,}|[\da-z]{4,}/gi;
const ID_FIELD = /id$|^(?:round|nonce|token)$/i;
const TYPE_FIELD = /^(?:type|kind|op|t|phase)$/;

export class Aliases {
  readonly #names = new Map<string, string>();
  readonly #counts = { req: 0, id: 0 };

  addRequest(id: string): void {
    this.#add(id, "req");
  }

  /** Only a value that first appears after the code has drawn a random number can be a random id. */
  learn(value: unknown, isRandom: boolean, field = ""): void {
    if (typeof value === "object" && value !== null)
      for (const [name, part] of Object.entries(value)) this.learn(part, isRandom, name);
    if (typeof value !== "string" && typeof value !== "number") return;
    for (const token of String(value).match(TOKEN) ?? []) {
      const isOpaque = token.length > 4 && (ID_FIELD.test(field) || /\d[a-z.-]/i.test(token));
      this.#add(token, isRandom && isOpaque && !TYPE_FIELD.test(field) ? "id" : undefined);
    }
  }

  readonly applyTo = (text: string): string => text.replaceAll(TOKEN, (token) => this.#names.get(token) ?? token);

  #add(token: string, prefix: "req" | "id" | undefined): void {
    if (!this.#names.has(token)) this.#names.set(token, prefix === undefined ? token : prefix + ++this.#counts[prefix]);
  }
}
