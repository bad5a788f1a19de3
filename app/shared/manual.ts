/** Links from the demo to the manual. The documentation site sets the folder; any other build has its own copy. */

const FOLDER = (import.meta.env["VITE_MANUAL"] as string | undefined) ?? "docs/";

/** `name` is that of a file in `docs`, without its extension. */
export const manualPage = (name: string): string => `${FOLDER}${name}.html`;
