/** A map with a maximum size. When it is full, it drops the entry that was set first. */
export class LatestMap<Name, Value> extends Map<Name, Value> {
  readonly #max: number;

  constructor(max: number) {
    super();
    this.#max = max;
  }

  override set(name: Name, value: Value): this {
    this.delete(name);
    super.set(name, value);
    if (this.size > this.#max) this.delete(this.keys().next().value!);
    return this;
  }
}
