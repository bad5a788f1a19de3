/** `openStore` in Node. Bundlers for browsers never see this folder. */

import { openStore as openInPage } from "../open/open-store.ts";
import { openClient } from "./open-client.ts";

/** Tests under jsdom or happy-dom run in Node but imitate a page, so they get the page's store. */
export const openStore: typeof openInPage = (options: Parameters<typeof openClient>[0]) =>
  typeof window === "object" && typeof document === "object" ? openInPage(options) : openClient(options);
