/**
 * The WebSockets of a store in Node. Unlike a browser, Node tells why a connection failed, and this file turns that
 * into advice. It uses `ws`, because Node's own WebSocket hides the cause too.
 */

import type { SocketConstructor } from "../../host/browser/socket-like.ts";

/** A server that does not answer the closing handshake must not keep the process alive. */
const CLOSE_MS = 1_000;

const CHECK_ADDRESS = "Check the address, and that the server is running";
const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER|CERT_UNTRUSTED/;

export interface SocketFailure {
  /** Sentences that name the server, the cause and the remedy. */
  readonly text: string;
  readonly cause: Error | undefined;
}

/** Returns a WebSocket class that calls `onEnded` whenever one of its connections ends, for whatever reason. */
export async function serverSockets(
  onEnded: (address: string, failure: SocketFailure) => void,
  verifiesCertificate: boolean,
): Promise<SocketConstructor> {
  // Loaded here, so that importing Tabring for server-side rendering does not load it.
  const { WebSocket } = await import("ws");
  return class extends WebSocket {
    constructor(address: string) {
      super(address, { perMessageDeflate: false, ...(!verifiesCertificate && { rejectUnauthorized: false }) });
      let cause: Error | undefined;
      this.on("error", (error) => (cause ??= error));
      this.on("close", () => onEnded(address, { text: describe(address, cause), cause }));
    }

    override close(): void {
      super.close();
      setTimeout(() => this.terminate(), CLOSE_MS).unref();
    }
  };
}

function describe(address: string, cause: NodeJS.ErrnoException | undefined): string {
  // The other parts of the URL may contain a proxy's credentials.
  const { origin, pathname } = new URL(address);
  const [why, advice] = explain(cause?.code ?? "", cause?.message ?? "");
  return `The server at ${origin}${pathname} cannot be reached: ${why}. ${advice}.`;
}

function explain(code: string, message: string): [why: string, advice: string] {
  const status = /^Unexpected server response: (\d+)/.exec(message)?.[1];
  if (status !== undefined)
    return [
      `it answered with HTTP status ${status} instead of a WebSocket`,
      `${CHECK_ADDRESS}. A proxy must forward WebSocket upgrades for this path`,
    ];
  if (UNTRUSTED.test(code))
    return [
      `its certificate is self-signed or from an unknown authority (${code})`,
      "To trust it, set the environment variable NODE_EXTRA_CA_CERTS to a PEM file with the certificate",
    ];
  if (code.includes("CERT"))
    return [`its certificate is not valid (${message})`, "Use the name in the certificate, or renew the certificate"];
  if (code === "EPROTO" || code.startsWith("ERR_SSL"))
    return ["it does not speak TLS on this port", "Use a link that begins with http://, or start it with --https"];
  if (code === "ECONNREFUSED") return ["the connection was refused", CHECK_ADDRESS];
  if (code === "ENOTFOUND" || code === "EAI_AGAIN")
    return ["its host name was not found", "Check the address and this computer's network"];
  return [code === "" ? "it did not answer" : `the connection failed (${code})`, CHECK_ADDRESS];
}
