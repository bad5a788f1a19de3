/**
 * Groups. A group's id is a scope of each of its members, and open pages gain or lose access when their scopes change.
 *
 * A user is listed before getting the scope, and loses the scope before being unlisted. So even after a crash, nobody
 * has access who is not listed. Two servers can change a group at the same moment, so each checks again afterwards.
 */

import { createHash } from "node:crypto";
import { Router } from "express";
import type { Bucket, Store } from "tabring";
import { files } from "tabring/files";
import { z } from "zod";
import { type Group, nameOf } from "../shared/data.ts";
import { logChange } from "./access-log.ts";
import { ensureDeleted, isFull } from "./full-disk.ts";
import { Refusal } from "./refusal.ts";
import { userOf } from "./sessions.ts";
import { newToken } from "./token.ts";

/** The page follows the name of each group, and a role allows 64 live values by default. */
const GROUPS_MAX = 50;
const MEMBERS_MAX = 500;
const RETRY_MS = 5_000;

const Id = z.string().regex(/^[0-9a-f]{32}$/, "This link is incomplete. Ask for a new one.");
const Name = z.string().trim().min(1, "A group needs a name.").max(60, "A name has at most 60 characters.");

/** Merges concurrent changes. Nobody who has joined is dropped, and an invitation that was ended stays ended. */
function merge(versions: readonly Group[]): Group {
  const newest = versions.reduce((a, b) => ((b.renewals ?? 0) > (a.renewals ?? 0) ? b : a));
  return { ...newest, members: [...new Set([newest, ...versions].flatMap(({ members }) => members))] };
}

export interface Groups {
  readonly routes: Router;
  readonly bucket: Bucket<Group>;
  leave(user: string, id: string): Promise<unknown>;
  /** Whether the user is the group's first member, who may remove the others. */
  isOwner(user: string, id: string): Promise<boolean>;
  /** Replaces the group's invitation. */
  renew(id: string): Promise<void>;
  /** After a restore. The backup may lack the group, or be older than the user's membership. */
  repeatRemoval(user: string, id: string): Promise<void>;
}

export function startGroups(store: Store): Groups {
  const groups = store.bucket<Group>("groups", { reconcile: merge });
  // The group of each valid invitation. A key can be deleted even when a full disk cannot update the group.
  const invitations = store.bucket<string>("invitations");
  const receipts = files(store, "receipts");
  const routes = Router();

  // This server's changes run one at a time, so that a removal cannot come between the two steps of a join.
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = (change: () => Promise<unknown>) => (last = last.catch(() => undefined).then(change));
  function route<Body>(path: string, Body: z.ZodType<Body>, change: (user: string, body: Body) => Promise<string>) {
    routes.post(path, async (request, response) => {
      const [user, body] = [await userOf(store, request), Body.parse(request.body)];
      response.json({ id: await inTurn(() => change(user, body)) });
    });
  }

  /** Reads a group, and stores the merge of concurrent changes so that pages show it. */
  async function settle(id: string): Promise<Group | undefined> {
    const { value, values } = await groups.get(id);
    if (value !== undefined && values.length > 1) await groups.put(id, value);
    return value;
  }

  const hasAccess = async (user: string, id: string) => (await store.scopes(user)).includes(id);
  const isOwner = async (user: string, id: string) =>
    user === (await groups.get(id)).value?.members[0] && hasAccess(user, id);
  const isValid = async (invitation: string) => (await invitations.get(invitation)).value !== undefined;

  async function invite(id: string): Promise<string> {
    const invitation = newToken();
    await invitations.put(invitation, id);
    return invitation;
  }

  async function admit(user: string, id: string, group: Group): Promise<string> {
    if ((await store.scopes(user)).length >= GROUPS_MAX) throw new Refusal(409, "You are in too many groups.");
    if (group.members.length >= MEMBERS_MAX) throw new Refusal(409, "This group is full.");
    await groups.put(id, { ...group, members: [...new Set([...group.members, user])] });
    await store.addScopes(user, [id]);
    if ((await settle(id))?.members.includes(user)) return id;
    await store.removeScopes(user, [id]);
    throw new Refusal(409, "You have just been removed from this group.");
  }

  // The page repeats its `attempt` after a lost reply. The id follows from it, so the group is created only once.
  route("/groups/create", z.object({ name: Name, attempt: z.string().default(newToken) }), async (user, body) => {
    const { name, attempt } = body;
    const id = createHash("sha256")
      .update(JSON.stringify([user, name, attempt]))
      .digest("hex")
      .slice(0, 32);
    if (await hasAccess(user, id)) return id;
    const { value: group } = await groups.get(id);
    if (group?.members.some((member) => member !== user)) throw new Refusal(409, "You have left this group.");
    return admit(user, id, group ?? { name, members: [], invitation: await invite(id), renewals: 0 });
  });

  route("/groups/join", z.object({ id: Id, invitation: Id }), async (user, { id, invitation }) => {
    const { value: group } = await groups.get(id);
    // The starter of Tabring 0.4.0 had no bucket "invitations". Its invitations last until somebody leaves.
    const isOlder = group?.renewals === undefined && !group?.members.includes(user);
    if (group?.invitation !== invitation || !(isOlder || (await isValid(invitation))))
      throw new Refusal(403, "This invitation has ended. Ask for a new one.");
    return admit(user, id, group);
  });

  route("/groups/new-link", z.object({ id: Id }), async (user, { id }) => {
    if (!(await isOwner(user, id))) throw new Refusal(403, "Only the first member can replace the link.");
    logChange({ kind: "new-link", user, group: id });
    await renew(id);
    return id;
  });

  async function renew(id: string): Promise<void> {
    const { value: group } = await groups.get(id);
    if (group === undefined) return;
    await ensureDeleted(invitations, group.invitation);
    await groups.put(id, await withNewLink(id, group));
  }

  async function withNewLink(id: string, group: Group): Promise<Group> {
    return { ...group, invitation: await invite(id), renewals: (group.renewals ?? 0) + 1 };
  }

  route("/groups/remove", z.object({ id: Id, member: z.string() }), remove);

  async function remove(user: string, { id, member }: { id: string; member: string }): Promise<string> {
    const { value: group } = await groups.get(id);
    const isAllowed = user === member || (await isOwner(user, id));
    if (!group?.members.includes(member) || !isAllowed) throw new Refusal(403, "You cannot remove this member.");
    logChange({ kind: user === member ? "leaving" : "removal", user: member, group: id });
    await takeOut(member, id, group);
    return id;
  }

  async function takeOut(member: string, id: string, group: Group): Promise<void> {
    await store.removeScopes(member, [id]);
    // A former member knows the invitation, and could return with it.
    await ensureDeleted(invitations, group.invitation);
    await unlist(member, id, group).catch((error: unknown) => {
      if (!isFull(error)) throw error;
      unlistLater(member, id);
      throw new Refusal(507, `${nameOf(member)} has lost access, but stays listed until the server can save again.`);
    });
  }

  async function unlist(member: string, id: string, group: Group): Promise<void> {
    const members = group.members.filter((other) => other !== member);
    if (members.length === 0) await deleteGroup(id);
    else if (await isValid(group.invitation)) await groups.put(id, { ...group, members });
    else await groups.put(id, await withNewLink(id, { ...group, members }));
    await store.removeScopes(member, [id]);
    await settle(id);
  }

  /** Tries until the disk has space. After a restart, the member stays listed until the removal is repeated. */
  const waiting = new Set<string>();
  function unlistLater(member: string, id: string): void {
    const key = `${id} ${member}`;
    if (waiting.has(key)) return;
    waiting.add(key);
    async function retry(): Promise<void> {
      waiting.delete(key);
      const { value: group } = await groups.get(id);
      if (group?.members.includes(member) && !(await hasAccess(member, id))) await unlist(member, id, group);
    }
    const failed = (error: unknown) => (isFull(error) ? unlistLater(member, id) : console.error(error));
    setTimeout(() => void inTurn(retry).catch(failed), RETRY_MS).unref();
  }

  async function deleteGroup(id: string): Promise<void> {
    await store.bucket("expenses").clear({ prefix: `${id}/` });
    for (const { name } of await receipts.list({ prefix: `${id}/` })) await receipts.delete(name);
    // This comes last, so that a repeated call finds the group.
    await groups.delete(id);
  }

  return {
    routes,
    bucket: groups,
    leave: (user, id) => inTurn(() => remove(user, { id, member: user })),
    isOwner,
    renew,
    async repeatRemoval(user, id) {
      const { value: group } = await groups.get(id);
      if (group !== undefined) await takeOut(user, id, group);
    },
  };
}
