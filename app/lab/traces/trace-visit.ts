/** The trace of a Playwright test, as the lab shows it. It starts at the end, where the test has failed. */

import { TRACE_BYTES_MAX, notATrace } from "../model/tabs/test-trace-format.ts";
import { type TestTrace, openTestTrace } from "../model/tabs/test-trace.ts";
import { RecordedTime } from "../model/time/recorded-time.ts";
import type { LabOptions } from "../model/worlds/options.ts";

export class TraceVisit {
  readonly trace: TestTrace;
  readonly time: RecordedTime;

  private constructor(trace: TestTrace) {
    this.trace = trace;
    this.time = new RecordedTime(trace.recording, () => Infinity);
    this.time.seek(Infinity);
  }

  /** Rejects with a `LabError` if the file is not a complete trace. */
  static async open(file: Blob): Promise<TraceVisit> {
    if (file.size > TRACE_BYTES_MAX) throw notATrace();
    return new TraceVisit(openTestTrace(await file.text()));
  }

  get options(): LabOptions {
    return this.time.world.options;
  }

  get isAtEnd(): boolean {
    return this.time.now >= this.time.endsAt;
  }
}
