/** Drives an installed Firefox through WebDriver BiDi. Playwright would need its own patched build of Firefox. */

import { EventEmitter, once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { WebSocket } from "ws";
import { findFirefox } from "./browser.ts";
import type { DrivenBrowser } from "./driven-browser.ts";
import type { ScriptedPage } from "./driven-page.ts";
import { webDriverInput } from "./webdriver-input.ts";
import { Program } from "./program.ts";
import { Tab } from "./tabs.ts";

/** The path of the executable, or undefined if Firefox is not installed. */
export const FIREFOX = findFirefox();

const CALL_MS = 120_000;

/** DNS is disabled so that Firefox contacts no other host. WebRTC then needs IP addresses instead of mDNS names. */
const PREFERENCES = {
  "network.dns.disabled": true,
  "network.proxy.type": 0,
  "media.peerconnection.ice.obfuscate_host_addresses": false,
};

export interface FirefoxPage extends ScriptedPage {
  /** Brings the tab to the front, and saves its viewport as a PNG file. */
  screenshot(path: string): Promise<void>;
}

/** A reply, or an entry of a page's log, which is the only event that the session subscribes to. */
interface Message {
  readonly id?: number;
  readonly result?: { readonly type?: string };
  readonly params?: LogEntry;
}

interface LogEntry {
  readonly type: string;
  readonly text: string;
  readonly source: { readonly context?: string };
}

/**
 * Firefox logs its own notes, such as those on a failed WebSocket or WebRTC connection, in the same way as an uncaught
 * error. Each page therefore reports its uncaught errors itself, in a console message with this prefix.
 */
const UNCAUGHT = "Uncaught in the page: ";
const REPORT_UNCAUGHT = `() => {
  const report = (error) => console.error("${UNCAUGHT}" + String(error) + "\\n" + (error?.stack ?? ""));
  addEventListener("error", ({ error, message }) => report(error ?? message));
  addEventListener("unhandledrejection", ({ reason }) => report(reason));
}`;

function errorOf({ text }: LogEntry): Error {
  const stack = text.slice(UNCAUGHT.length);
  return Object.assign(new Error(stack.split("\n")[0]), { stack });
}

export class Firefox implements DrivenBrowser<FirefoxPage> {
  version = "";
  readonly #profile: string;
  /** Emits each reply under its command's id, and each uncaught error under its tab's id. */
  readonly #messages = new EventEmitter();
  #program: Program | undefined;
  #socket: WebSocket | undefined;
  #commands = 0;

  constructor(profile: string) {
    this.#profile = profile;
  }

  async start(): Promise<void> {
    const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${value});\n`);
    await mkdir(this.#profile, { recursive: true });
    await writeFile(join(this.#profile, "user.js"), lines.join(""));
    const flags = ["--headless", "--no-remote", "--profile", this.#profile, "--remote-debugging-port", "0"];
    // Without this variable, Firefox offers its safe mode after it has been killed a few times.
    this.#program = new Program(FIREFOX!, flags, { ...process.env, MOZ_DISABLE_AUTO_SAFE_MODE: "1" });
    const address = await this.#program.printed(/listening on (ws:\S+)\s/);
    this.#socket = new WebSocket(`${address}/session`).on("error", () => {});
    this.#socket.on("message", (data: Buffer) => {
      const message = JSON.parse(data.toString()) as Message;
      const { id, params } = message;
      if (id !== undefined) this.#messages.emit(String(id), message);
      else if (params?.type === "console" && params.text.startsWith(UNCAUGHT))
        this.#messages.emit(params.source.context ?? "", errorOf(params));
    });
    await once(this.#socket, "open");
    const session = await this.#call<{ capabilities: { browserVersion: string } }>("session.new", { capabilities: {} });
    this.version = session.capabilities.browserVersion;
    await this.#call("session.subscribe", { events: ["log.entryAdded"] });
    await this.#call("script.addPreloadScript", { functionDeclaration: REPORT_UNCAUGHT });
  }

  async newTab(): Promise<Tab<FirefoxPage>> {
    const { context } = await this.#call<{ context: string }>("browsingContext.create", { type: "tab" });
    const call = <Result>(method: string, params = {}) => this.#call<Result>(method, { context, ...params });
    const evaluate = async <Result>(work: (argument: never) => Result, argument?: unknown) => {
      const invocation = `(${String(work)})(${JSON.stringify(argument)})`;
      const expression = `Promise.resolve(${invocation}).then((value) => JSON.stringify({ value }))`;
      const params = { expression, target: { context }, awaitPromise: true };
      const { result } = await this.#call<{ result: { value: string } }>("script.evaluate", params);
      return (JSON.parse(result.value) as { value: Awaited<Result> }).value;
    };
    return new Tab<FirefoxPage>({
      goto: (url) => call("browsingContext.navigate", { url, wait: "complete" }),
      reload: () => call("browsingContext.reload", { wait: "complete" }),
      evaluate,
      addInitScript: (script) =>
        this.#call("script.addPreloadScript", { functionDeclaration: `() => { ${script} }`, contexts: [context] }),
      on: (_event, listener) => this.#messages.on(context, listener),
      bringToFront: () => call("browsingContext.activate"),
      ...webDriverInput(evaluate, (source) => call("input.performActions", { actions: [source] })),
      screenshot: async (path) => {
        await call("browsingContext.activate");
        const { data } = await call<{ data: string }>("browsingContext.captureScreenshot");
        await mkdir(dirname(path), { recursive: true });
        await writeFile(path, data, "base64");
      },
    });
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
    this.#program = undefined;
  }

  close(): Promise<void> {
    return this.kill();
  }

  async #call<Result>(method: string, params: object): Promise<Result> {
    const id = ++this.#commands;
    this.#socket!.send(JSON.stringify({ id, method, params }));
    const [reply] = (await once(this.#messages, String(id), { signal: AbortSignal.timeout(CALL_MS) }).catch(() => {
      throw new Error(`Firefox has not answered ${method} within ${CALL_MS} ms.`);
    })) as [Message];
    if (reply.result === undefined || reply.result.type === "exception")
      throw new Error(`${method} failed in Firefox: ${JSON.stringify(reply)}`);
    return reply.result as Result;
  }
}
