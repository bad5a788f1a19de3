/** Returns the same object for the same name as long as the object is referenced. Pages call this while rendering. */
export class WeakValues<Value extends object> {
  readonly #values = new Map<string, WeakRef<Value>>();
  readonly #collected = new FinalizationRegistry<string>((name) => {
    if (this.#values.get(name)?.deref() === undefined) this.#values.delete(name);
  });

  of(name: string, make: () => Value): Value {
    const known = this.#values.get(name)?.deref();
    if (known !== undefined) return known;
    const value = make();
    this.#values.set(name, new WeakRef(value));
    this.#collected.register(value, name);
    return value;
  }
}
