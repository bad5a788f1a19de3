/**
 * Keeps web pages out of an endpoint that checks no keys. Any page that a developer opens can send requests to this
 * computer. Without CORS headers a browser hides the replies and sends no `X-Amz-Target`, but DNS rebinding makes the
 * page's own name point here, and the requests are then same-origin. Two checks each stop that:
 *
 * - Browsers send `Origin` with every POST, and SDKs never do.
 * - `Host` then has the page's name, whereas only names that nobody can register in the public DNS are accepted.
 */

import { DynamoDbError } from "../../core/dynamodb/errors.ts";
import type { Guard } from "./endpoint.ts";

const ADDRESS = /^(\d+\.){3}\d+$|^\[[\da-f:.]+\]$/;
/** Names without a dot, such as the services of Docker Compose, and two reserved top-level domains. */
const PRIVATE_NAME = /^[\w-]+$|\.(localhost|internal)$/;

export const isHostName = (given: unknown): boolean => typeof given === "string" && /^[\w.-]+$/.test(given);

const withoutRoot = (name: string): string => name.toLowerCase().replace(/\.$/, "");

export function refusingPages(allowedHosts: readonly string[]): Guard {
  const allowed = new Set(allowedHosts.map(withoutRoot));
  return {
    admit({ headers: { origin, host = "" } }) {
      if (origin !== undefined)
        throw denied("The development mode refuses requests from web pages", "In a page, use tabring/dynamodb");
      const name = withoutRoot(host.replace(/:\d*$/, ""));
      if (ADDRESS.test(name) || PRIVATE_NAME.test(name) || allowed.has(name)) return;
      throw denied(
        `The development mode does not expect the host name ${JSON.stringify(name)}`,
        "If that name is yours, start the endpoint with --allow-host (the option `allowedHosts`)",
      );
    },
  };
}

const denied = (fault: string, advice: string): DynamoDbError =>
  new DynamoDbError("AccessDeniedException", `${fault}. Nothing was read or changed. ${advice}.`);
