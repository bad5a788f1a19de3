/** Saves text from the page as a file in the browser's download folder. */

/** Safari reads the blob some time after the click. */
const REVOKE_AFTER_MS = 60_000;

export function downloadText(fileName: string, text: string, type = "text/plain"): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: `${type};charset=utf-8` }));
  link.download = fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_AFTER_MS);
}
