/** Opens pages as a phone on the local network does: over plain HTTP, without Web Locks or WebCrypto. */

import { briefLaunch } from "./browser.ts";

/** The browser resolves this name to loopback, but unlike localhost it is not a secure context. */
const HOST = "laptop.test";

export const PLAIN_HTTP_FLAGS = ["--no-proxy-server", `--host-resolver-rules=MAP ${HOST} 127.0.0.1`];
/** The options for `test.use`. */
export const PLAIN_HTTP = { launchOptions: briefLaunch(...PLAIN_HTTP_FLAGS) };

export const overPlainHttp = (link: string): string => link.replace(/localhost|127\.0\.0\.1/, HOST);
