/** For tests: the store from the recorded build of release 0.3.0, cast to the current, compatible types. */

import type { dynamodbConfig } from "../../dynamodb.ts";
import * as recorded from "../../sim/older-builds/version-4.js";
import type { Credentials } from "../store/access/credentials.ts";
import type { Guest } from "../store/access/guest.ts";
import type { version3 } from "./recorded-store.ts";

export const version4 = recorded as unknown as typeof version3 & {
  readonly Credentials: typeof Credentials;
  readonly Guest: typeof Guest;
  readonly dynamodbConfig: typeof dynamodbConfig;
};
