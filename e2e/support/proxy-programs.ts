/** Finds nginx and Caddy for the tests of the manual's snippets. `tool/install-browsers.mjs` fetches missing ones. */

import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";

/** Debian's packages are unpacked here instead of installed, because installing them would enable a system service. */
export const UNPACKED = fileURLToPath(new URL("../../node_modules/.cache/proxies", import.meta.url));

/** Returns a program that starts. An unpacked one does not if this system lacks one of its libraries. */
export function findProxy(name: "nginx" | "caddy"): string | undefined {
  const path = (process.env["PATH"] ?? "").split(delimiter);
  const folders = [...path, "/usr/sbin", join(UNPACKED, "usr/sbin"), join(UNPACKED, "usr/bin")];
  const starts = (file: string) => spawnSync(file, [name === "nginx" ? "-v" : "version"]).status === 0;
  return folders.map((folder) => join(folder, name)).find(starts);
}

export async function freePort(): Promise<number> {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), "close");
  return port;
}

/** A configuration with this in its `http` block, for one process that writes only to its own folder. */
export const nginxConfiguration = (site: string): string => `
  daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
  http {
    access_log off;
    ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path temp;`).join(" ")}
    ${site}
  }`;
