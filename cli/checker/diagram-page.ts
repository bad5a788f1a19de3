/** Serves `app/checker-page`, sends it each result, and runs the moves with which a student steers. */

import { spawn } from "node:child_process";
import type { IncomingMessage, ServerResponse } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { PageState, Shown } from "../../app/checker-page/page-state.ts";
import { answerText } from "../../src/server/http/static-files.ts";
import { builtFolder } from "../built-folder.ts";
import type { Call } from "../command.ts";
import { type LocalPage, serveLocalPage } from "../local-page.ts";
import type { Chosen } from "./inputs.ts";
import { runJob } from "./run-job.ts";

const REQUEST_BYTES_MAX = 2_000_000;
const OPENERS: Partial<Record<NodeJS.Platform, string>> = { darwin: "open", win32: "explorer.exe" };

export class DiagramPage {
  /** One for each open tab. */
  readonly #listeners = new Set<ServerResponse>();
  #served: LocalPage | undefined;
  #state: PageState = { isChecking: true, version: 0 };
  /** The code of the history that is shown. The file may have changed since. */
  #source = "";

  static async open(call: Call, chosen: Chosen): Promise<DiagramPage> {
    const page = new DiagramPage();
    const { address } = (page.#served = await serveLocalPage(join(builtFolder("checker"), "page"), 0, {
      "/results": (_, response) => page.#onListener(response),
      "/steer": (request, response) =>
        void page.#steer(call, chosen, request).then(
          (steered) => response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(steered)),
          (error: Error) => answerText(response, 400, error.message),
        ),
    }));
    call.terminal.complain(`The diagram is at ${address} until you press Ctrl-C.`);
    const opener = process.env["BROWSER"] || (OPENERS[process.platform] ?? "xdg-open");
    if (opener !== "none")
      spawn(opener, [address], { stdio: "ignore", detached: true })
        .on("error", () => call.terminal.note("No browser could be started, so open that address yourself."))
        .unref();
    return page;
  }

  showChecking(): void {
    this.#sendState({ ...this.#state, isChecking: true });
  }

  show(shown: Shown, source = ""): void {
    this.#source = source;
    this.#sendState({ isChecking: false, version: this.#state.version + 1, shown });
  }

  close(): void {
    this.#served?.close();
  }

  #onListener(response: ServerResponse): void {
    this.#listeners.add(response.writeHead(200, { "Content-Type": "text/event-stream" }));
    response.on("close", () => this.#listeners.delete(response));
    this.#sendState(this.#state);
  }

  #sendState(state: PageState): void {
    this.#state = state;
    for (const listener of this.#listeners) listener.write(`data: ${JSON.stringify(state)}\n\n`);
  }

  async #steer(call: Call, chosen: Chosen, message: IncomingMessage): Promise<unknown> {
    if (!(Number(message.headers["content-length"]) <= REQUEST_BYTES_MAX)) throw new Error("The history is too long.");
    const { version, request } = (await json(message)) as { version: unknown; request: never };
    if (version !== this.#state.version) throw new Error("The code has changed since this history.");
    return runJob(call, chosen, "steer", { source: this.#source, request });
  }
}
