/**
 * Lets lazy chunks finish loading before a test file ends. A call that fails early leaves its prefetch running. Vitest
 * would abort that load, and give the error to every later file in the same process that imports the module.
 */

import { afterAll } from "vitest";
import { codeLoading } from "../../src/host/driver/on-demand.ts";

afterAll(async () => void (await codeLoading()));
