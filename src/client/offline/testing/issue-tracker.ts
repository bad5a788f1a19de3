/** For tests: a server that can be restored, and whose checks make the writes of its users depend on each other. */

import { z } from "zod";
import type { Store } from "../../api.ts";
import { check } from "../../bindings/checks/check.ts";
import { nodeChecks } from "../../bindings/checks/node-checks.ts";
import { counter, record, setOf } from "../../../crdt.ts";
import { serverWithDevices } from "./restored-server.ts";

const Issue = z.object({ title: z.string(), isOpen: z.boolean(), revision: z.number() });
export const NOT_OPEN = "This issue is not open.";

const needsIssue = (options: object) =>
  check({ ...options, reads: { issues: {} }, allow: ({ key, read }) => read("issues", key) !== undefined });

const CHECKS = {
  issues: check({
    schema: Issue,
    allow: ({ value, previous }) => !value || value.revision === (previous?.revision ?? 0) + 1 || "A step is missing.",
  }),
  comments: check({
    schema: z.string(),
    reads: { issues: { schema: Issue } },
    allow: ({ value, read }) => !value || read("issues", value)?.isOpen || NOT_OPEN,
  }),
  replies: check({
    schema: z.string(),
    reads: { comments: {}, replies: {} },
    allow: ({ value, read }) => !value || (read("comments", value) ?? read("replies", value)) !== undefined,
  }),
  votes: needsIssue(counter()),
  tags: needsIssue(setOf()),
  cards: needsIssue(record()),
};

export const issues = (store: Store) => store.bucket("issues", { schema: Issue });
/** The value of a comment is the key of its issue, and that of a reply is the key of a comment or a reply. */
export const comments = (store: Store) => store.bucket<string>("comments");
export const replies = (store: Store) => store.bucket<string>("replies");

/** Creates the issue, or writes its next revision. */
export async function revise(store: Store, key: string, change: Partial<z.infer<typeof Issue>> = {}): Promise<void> {
  const { value = { title: "New", isOpen: true, revision: 0 } } = await issues(store).get(key);
  await issues(store).put(key, { ...value, ...change, revision: value.revision + 1 });
}

export const keysIn = async (store: Store, bucket: string): Promise<string[]> =>
  (await store.bucket(bucket).list()).map(({ key }) => key);

export const refusedOf = (store: Store) =>
  store.refusedWrites.current.map(({ key, value, error }) => [key, value, error.reason]);

/** `names` are the buckets whose checks the server has. */
export function issueTracker(names = Object.keys(CHECKS)) {
  const checks = Object.fromEntries(Object.entries(CHECKS).filter(([name]) => names.includes(name)));
  return serverWithDevices("guest", { checks: nodeChecks(checks, "test", () => undefined) });
}
