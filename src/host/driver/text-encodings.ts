/** Decodes text files in the encodings that editors and shells produce. */

/**
 * Decodes UTF-8 or UTF-16 (which Windows PowerShell writes for `>`) and strips the byte order mark. In "strict" mode,
 * other encodings throw, because guessing the encoding could silently change a password.
 */
export function decodeText(bytes: Uint8Array, mode: "strict" | "lenient"): string {
  const [first, second] = bytes;
  // Without a byte order mark, the zero byte of the first ASCII character shows the byte order.
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0);
  try {
    const encoding = isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8";
    return new TextDecoder(encoding, { fatal: mode === "strict" }).decode(bytes).replace(/^\uFEFF+/, "");
  } catch (error) {
    throw new Error("its encoding is neither UTF-8 nor UTF-16; save it as UTF-8", { cause: error });
  }
}
