/** For tests: a cluster with the role "pupil". */

import { onTestFinished } from "vitest";
import type { GrantOptions, Role } from "../../../api.ts";
import { testCluster } from "../../../../testing.ts";

export const PUPIL: Role = {
  read: ["class/"],
  write: ["answers/{self}", "teams/{scope}/"],
  limits: { valueBytes: 100 },
};
export const BYTES = Uint8Array.of(1);

export const refusedAs = (reason: string) => ({ code: "access", reason });

export async function classroom(size = 1) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  const teacher = cluster.stores[0]!;
  await teacher.setRole("pupil", PUPIL);
  const issue = (options: Partial<GrantOptions> = {}) =>
    teacher.grant({ role: "pupil", expiresMs: 3_600_000, ...options });
  return { cluster, teacher, issue };
}
