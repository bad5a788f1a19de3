/** The shop's lightweight listener for labs. It loads the reporter only once a lab announces that it is listening. */

import { openLabChannel } from "./lab-channel.ts";
import type { ReporterHost, TabReporter } from "./tab-reporter.ts";

export class LabDoor {
  readonly #host: ReporterHost;
  readonly #channel: BroadcastChannel;
  #reporter: TabReporter | undefined;
  #loading = false;
  readonly #leave = () => this.#reporter?.leave();

  constructor(cluster: string, host: ReporterHost) {
    this.#host = host;
    this.#channel = openLabChannel(cluster);
    this.#channel.onmessage = ({ data }: MessageEvent<unknown>) => {
      if (this.#reporter !== undefined) this.#reporter.receive(data);
      else if (isListening(data)) void this.#open();
    };
    // Report on `pagehide`, because a closing page gets no later opportunity.
    addEventListener("pagehide", this.#leave);
  }

  close(): void {
    removeEventListener("pagehide", this.#leave);
    this.#reporter?.leave();
    this.#channel.close();
  }

  async #open(): Promise<void> {
    if (this.#loading) return;
    this.#loading = true;
    try {
      const { TabReporter } = await import("./tab-reporter.ts");
      this.#reporter = new TabReporter(this.#host, (data) => this.#channel.postMessage(data));
    } catch {
      // The server is down. The lab repeats its announcement, which retries the import.
    } finally {
      this.#loading = false;
    }
  }
}

function isListening(data: unknown): boolean {
  return typeof data === "object" && data !== null && "kind" in data && data.kind === "listening";
}
