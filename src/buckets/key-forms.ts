/**
 * One key for each text, however its accents were typed. Phones and computers encode "é" as one character or as two,
 * and people cannot see the difference. New keys are stored in the composed form (Unicode's NFC). A key that exists in
 * another form, because an older program wrote it, keeps that form.
 *
 * Limits: KEYS_MAX answers are remembered; a forgotten one is looked up again.
 */

const KEYS_MAX = 1_000;

export class KeyForms {
  readonly #stored = new Map<string, string>();

  /**
   * The form in which the key is stored, or is to be stored. `exists` says whether the store has a key in exactly this
   * form; undefined if it cannot be sure now.
   */
  async of(key: string, exists: (form: string) => Promise<boolean | undefined>): Promise<string> {
    const composed = key.normalize("NFC");
    const decomposed = key.normalize("NFD");
    if (composed === decomposed) return key;
    const known = this.#stored.get(composed);
    if (known !== undefined) return known;
    let isSure = true;
    let found = composed;
    for (const form of new Set([composed, decomposed, key])) {
      const answer = await exists(form);
      if (answer === undefined) isSure = false;
      if (answer !== true) continue;
      found = form;
      break;
    }
    if (isSure) this.#remember(composed, found);
    return found;
  }

  #remember(composed: string, stored: string): void {
    this.#stored.set(composed, stored);
    const [oldest] = this.#stored.keys();
    if (this.#stored.size > KEYS_MAX && oldest !== undefined) this.#stored.delete(oldest);
  }
}
