/** Decodes a text file as editors, shells and spreadsheets save it. */

/** The text has "\n" for line breaks and no byte order mark. `isGuessed` means that it was read as Windows-1252. */
export function savedText(bytes: Uint8Array): { readonly text: string; readonly isGuessed: boolean } {
  const [first, second] = bytes;
  // Without a byte order mark, the zero byte of the first ASCII character shows the byte order.
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0);
  const tidy = (text: string): string => text.replace(/^\uFEFF+/, "").replace(/\r*\n|\r/g, "\n");
  try {
    const encoding = isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8";
    return { text: tidy(new TextDecoder(encoding, { fatal: true }).decode(bytes)), isGuessed: false };
  } catch {
    // Without `stream`, some versions of Node decode Latin-1 instead, which lacks letters such as Š.
    return { text: tidy(new TextDecoder("windows-1252").decode(bytes, { stream: true })), isGuessed: true };
  }
}
