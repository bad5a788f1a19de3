/** The installed starter's server restarts on a full disk. Its users sign in, read, and lose access. */

import { rm, writeFile } from "node:fs/promises";
import { pathToFileURL } from "node:url";
import { expect, test } from "@playwright/test";
import { outside } from "./folders.ts";
import { accountOf, enter, kill, post, readGroup, restart, userOf } from "./starter-server.ts";

/** The fault of `src/server/storage/testing/full-disk.ts` for another process. It lasts while `flag` exists. */
function fullDiskCode(flag: string): string {
  const storage = pathToFileURL(outside("starter/node_modules/tabring/dist/src/server/storage")).href;
  return `
    import { existsSync } from "node:fs";
    import { Database } from "${storage}/database.js";
    import { WatermarkFile } from "${storage}/watermark.js";
    const { commit } = Database.prototype;
    let hasRoom = false;
    WatermarkFile.prototype.releaseReserve = async () => void (hasRoom = true);
    WatermarkFile.prototype.fillReserve = async () => void (hasRoom = false);
    Database.prototype.commit = async function (writes) {
      if (hasRoom || !existsSync(${JSON.stringify(flag)})) return commit.call(this, writes);
      throw Object.assign(Error("injected"), { code: "ENOSPC" });
    };`;
}

test.afterEach(kill);

test("on a full disk, the starter restarts, signs users in and out, and removes members", async () => {
  const flag = test.info().outputPath("full");
  await restart(fullDiskCode(flag));
  const [ada, bob, eve] = [await enter("sign-up", "ada"), await enter("sign-up", "bob"), await enter("sign-up", "eve")];
  const { id } = await post(ada, "groups/create", { name: "Trip" });
  const { invitation } = await readGroup(ada, id);
  for (const user of [bob, eve]) await post(user, "groups/join", { id, invitation });

  await writeFile(flag, "");
  await restart(fullDiskCode(flag));
  const phone = await enter("sign-in", "ada");
  expect((await readGroup(phone, id)).members).toEqual([ada, bob, eve].map(userOf));
  await post(phone, "groups/create", { name: "Flat" }, 507);
  for (const [name, cookie] of Object.entries({ eve, ada })) {
    const member = userOf(cookie);
    expect((await post(phone, "groups/remove", { id, member }, 507)).error).toContain(`${name} has lost access`);
    await expect(readGroup(cookie, id)).rejects.toMatchObject({ name: "AccessError" });
  }
  await post(ada, "groups/remove", { id, member: userOf(bob) }, 403);
  await post(eve, "groups/join", { id, invitation }, 403);
  for (const cookie of [ada, phone]) {
    await post(cookie, "sign-out", { account: accountOf(cookie) });
    await post(cookie, "grant", {}, 401);
  }

  await rm(flag);
  await expect.poll(() => readGroup(bob, id), { intervals: [2_000] }).toMatchObject({ members: [userOf(bob)] });
  await post(eve, "groups/join", { id, invitation }, 403);
  await post(eve, "groups/join", { id, invitation: (await readGroup(bob, id)).invitation });
});
