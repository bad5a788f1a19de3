/** A guest reaches a file's chunks only if it reaches the file. */

import { expect, test } from "vitest";
import { files } from "../../files.ts";
import { denied, guestRoom } from "../store/buckets/testing/guest-room.ts";
import { keysOf } from "./testing/file-world.ts";

test("a role for the folder {self} cannot touch the parts of a file named {self}", async () => {
  const { member, ada } = await guestRoom({ write: ["photos/*/{self}/"] });
  const self = ada.status.person!;
  await files(member, "photos").put(self, new Blob(["secret"]));
  const [[chunk], [record]] = [await keysOf(member, "$chunks/"), await keysOf(member, "uploads/")];
  await expect(ada.get(`photos/${chunk}`)).rejects.toMatchObject(denied("rights"));
  for (const key of [chunk, record]) await expect(ada.delete(`photos/${key}`)).rejects.toMatchObject(denied("rights"));
  for (let end = `$chunks/${self}/`.length; end <= chunk!.length; end++)
    expect(ada.can("list", `photos/${chunk!.slice(0, end)}`)).toBe(false);

  const own = files(ada, "photos");
  await own.put(`${self}/a`, new Blob(["mine"]));
  expect(await (await own.get(`${self}/a`))?.text()).toBe("mine");
  await own.delete(`${self}/a`);
  await own.collect({ prefix: `${self}/`, retainMs: 0 });
  expect(await keysOf(member, "$chunks/")).toEqual([chunk]);
});

test("a guest's file that could run scripts is returned with a type that browsers only download", async () => {
  const { member, ada } = await guestRoom({ write: ["photos/"] });
  const typeOf = async (writer: typeof ada, type: string) => {
    await files(writer, "photos").put("a", new Blob(["<script></script>"], { type }));
    return (await files(member, "photos").get("a"))!.type;
  };
  for (const type of ["text/html", "image/svg+xml", "text/xml", "text/plain;a=b,text/html", ""])
    expect(await typeOf(ada, type)).toBe("application/octet-stream");
  for (const type of ["image/png", "text/plain;charset=utf-8"]) expect(await typeOf(ada, type)).toBe(type);
  expect(await typeOf(member, "text/html")).toBe("text/html");
});
