/** Checks that the options of `openStore` describe a store that can run in Node: a light client or a guest. */

import type { GuestStoreOptions, LocalStoreOptions, OpenStoreOptions } from "../api.ts";
import { InsecureContextError } from "../../host/browser/page-checks.ts";
import { SAME_BROWSER } from "../../host/browser/signaling.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { assertSecret, parseParameters } from "../open/open-store.ts";
import { InvalidClusterOptionsError, openOptions } from "../store/open-options.ts";

const AS_MEMBER = "To run a member in Node, use `startServer` from `tabring/server`";
const MEMBER_OPTIONS = [
  "capacity",
  "zone",
  "durability",
  "reapAfterMs",
  "dormantAfterMs",
  "removeAfterMs",
  "label",
  "canaryMs",
] as const;

/** Returns a validated copy of the options. Throws if one of them cannot take effect in Node. */
export function clientOptions(given: unknown): OpenStoreOptions | GuestStoreOptions {
  const parsed = openOptions(given);
  if ("grant" in parsed && (parsed.cluster === undefined || parsed.seeds === undefined || parsed.endSession))
    throw new InvalidArgumentError(
      "In Node, a login needs `cluster` and `seeds`, and cannot have `endSession`. Nothing was opened. In " +
        "server-side rendering, open the store in code that runs only in the browser.",
    );
  const options = parsed as OpenStoreOptions | LocalStoreOptions | GuestStoreOptions;
  if (options.seeds === undefined || options.seeds.includes(SAME_BROWSER))
    throw new InsecureContextError(
      `A store without a server ("${SAME_BROWSER}") opens only in a browser page, but this code is running in Node`,
      "In a script, use the invite link of a cluster that has a server. In server-side rendering, open the store in " +
        "code that runs only in the browser, such as an effect",
    );
  if (!("grant" in options)) assertSecret(options.secret);
  assertClient(options);
  parseParameters({ ...options, light: true, found: false });
  return options;
}

function assertClient(options: Omit<OpenStoreOptions, "secret">): void {
  const refusal = (fault: string, advice: string) =>
    new InvalidClusterOptionsError(`${fault}. Nothing was opened. ${advice}.`);
  const { seeds, light, found, cache, persist, iceServers } = options;
  if (seeds.length === 0 || !seeds.every((seed) => /^(ws|http)s?:\/\/[^#]+$/i.test(seed) && URL.canParse(seed)))
    throw refusal(
      'In Node, `seeds` must list at least one server, each as a URL such as "wss://example.org/signal"',
      "To use an invite link, pass the result of `parseInvite(link)`",
    );
  // `parseInvite` sets `shared`, and copies `found` and `cache` from links that were made for browsers. Those links
  // must work in a script too.
  const isFromLink = options.shared === true;
  const ofMember =
    MEMBER_OPTIONS.find((name) => options[name] !== undefined) ??
    (light === false ? "light: false" : found === true && !isFromLink ? "found" : undefined);
  if (ofMember !== undefined)
    throw refusal(`\`${ofMember}\` is for members, but a store in Node is a light client`, `Omit it. ${AS_MEMBER}`);
  if (persist === true || (cache === true && !(isFromLink && light === true)))
    throw refusal(
      `\`${persist === true ? "persist" : "cache"}\` needs a browser's storage, and a store in Node stores nothing`,
      "Omit it; a write then fails while no node is reachable",
    );
  if (options.remember === true)
    throw refusal("`remember` needs a browser's storage, and a store in Node stores nothing", "Omit it");
  if (iceServers !== undefined)
    throw refusal("`iceServers` is for WebRTC, but a store in Node reaches tabs through the server", "Omit it");
}
