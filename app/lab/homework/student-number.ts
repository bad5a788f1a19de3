/** Student numbers are compared without regard to case, spaces and character width. Leading zeros are significant. */
export function normalNumber(number: string): string {
  return number
    .normalize("NFKC")
    .replace(/[\s\p{C}]/gu, "")
    .toUpperCase();
}
