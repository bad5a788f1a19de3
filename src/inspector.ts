/**
 * The entry point `tabring/inspector`. Importing it adds a read-only panel to the page, which stays off until
 * {@link openInspector} is called, Ctrl+Shift+` is pressed, or the page's address has `?tabring-inspector`. The panel's
 * code is a lazy chunk. Where there is no page, as in server-side rendering, the import does nothing.
 */

export { type InspectorOptions, closeInspector, openInspector } from "./client/inspector/open-inspector.ts";
