import { expect, test } from "vitest";
import { merged, tableOf } from "./report.ts";

test("a partial run keeps the figures and the versions of the libraries that it did not measure", () => {
  const libraries = { "y-webrtc": "10.3.0", PouchDB: "9.0.0" };
  const earlier = { conditions: "Monday", libraries, outcomes: { "idle-y-webrtc": { bytes: 14_000 } } };
  const partial = { conditions: "Tuesday", libraries: { PouchDB: "9.1.0" }, outcomes: {} };
  const table = tableOf({ "0.4.0": merged(earlier, partial) });
  expect(table).toContain("y-webrtc: 14 kB");
  expect(table).toContain("- 0.4.0: Tuesday, y-webrtc 10.3.0, PouchDB 9.1.0");
});
