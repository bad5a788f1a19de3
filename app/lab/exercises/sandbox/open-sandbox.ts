/**
 * Starts a worker for a student's code inside a sandboxed frame. The frame's origin is opaque, which keeps the worker
 * away from the page's storage, and its content security policy (`public/sandbox.html`) allows no request.
 */

import { serveSolution } from "./serve-solution.ts";

const START_MS_MAX = 15_000;

export interface Sandbox {
  /** Connected to `serveSolution`. */
  readonly port: MessagePort;
  /** Ends the worker, even in an endless loop. */
  close(): void;
}

/** The sandbox did not start. This says nothing about the student's code. */
export class SandboxError extends Error {
  override readonly name = "SandboxError";
  readonly code = "no-sandbox";
}

export function openSandbox(): Promise<Sandbox> {
  const frame = document.createElement("iframe");
  const { port1: port, port2: farPort } = new MessageChannel();
  const close = (): void => {
    port.close();
    frame.remove();
  };
  frame.setAttribute("sandbox", "allow-scripts");
  frame.hidden = true;
  frame.src = "sandbox.html";
  const script = `onmessage = (event) => { onmessage = null; (${serveSolution.toString()})(event.ports[0]); };`;
  // An opaque origin cannot be named as the target. The message holds nothing private.
  frame.addEventListener("load", () => frame.contentWindow?.postMessage(script, "*", [farPort]), { once: true });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      close();
      const advice = "Check that this site can be reached and serves sandbox.html, then try again.";
      reject(new SandboxError(`The sandbox did not start, so the code was not checked. ${advice}`));
    }, START_MS_MAX);
    port.onmessage = () => {
      clearTimeout(timer);
      resolve({ port, close });
    };
    document.body.append(frame);
  });
}
