export const notice = $state({ text: "", isError: false });

/** Shows a message until the user closes it or the next one comes. Tabring's errors say what to do. */
export function tell(what: unknown): void {
  notice.text = what instanceof Error ? what.message : String(what);
  notice.isError = what instanceof Error;
}

addEventListener("unhandledrejection", (event) => tell(event.reason));
addEventListener("hashchange", () => tell(""));
