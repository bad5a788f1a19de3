/** Runs the test of `docs/tabs.md` on the page of that guide. */

import { join } from "node:path";
import { test } from "../../playwright/index.ts";
import "../support/cart-page/cart.spec.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

// Devices join sooner when there are few partitions to copy.
test.use({
  tabringOptions: {
    staticFolder: join(TEST_PAGES, "cart"),
    mailbox: true,
    quorum: { partitions: 16 },
    timeoutMs: 60_000,
  },
});
