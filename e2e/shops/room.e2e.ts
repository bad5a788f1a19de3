/** Tests "The room is the ring" with a teacher's page and phones on plain HTTP, from joining to the merged cart. */

import { type Page, expect as plainExpect, test } from "@playwright/test";
import { fragmentOf } from "../../app/shared/invite.ts";
import { Classroom, PHONE, WALL, give, inspect, join, linkOfCode } from "./classroom.ts";

const expect = plainExpect.configure({ timeout: 60_000 });

let room: Classroom;
test.beforeAll(async () => (room = await Classroom.open()));
test.afterEach(() => room.dismiss());
test.afterAll(() => room.close());

const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const isTold = (phone: Page, words: string) => expect(phone.getByTestId("room-result")).toContainText(words);

test("a class writes on both sides of a cut, and a student finds and merges the siblings @long", async () => {
  const teacher = await room.device(WALL);
  await teacher.goto(`${room.here}#/lab/room`);
  await expect(teacher.getByRole("main")).toContainText("An activity for a class");
  await inspect(teacher, "room-outside");
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
  const link = await linkOfCode(teacher);
  const arrive = async (name: string): Promise<Page> => {
    const phone = await room.device(PHONE);
    await join(phone, link, name);
    return phone;
  };
  const phones = await Promise.all([arrive("Ada"), arrive("<b>Ben"), arrive("李小龙"), arrive("Ольга")]);
  const [ada, ben, li, olga] = phones;
  await give(teacher, "room");
  await press(teacher, "Start the cluster with 4 nodes");
  await expect(teacher.getByTestId("room-node")).toHaveCount(4);

  for (const phone of phones) {
    const side = phone === ada || phone === ben ? "left" : "right";
    await press(phone, `I sit ${side}`);
    await isTold(phone, `You are on the ${side} side`);
  }
  await press(ada, "Emma");
  await isTold(ada, "You added Emma");
  await expect(teacher.getByTestId("room-node").filter({ hasText: /owner\s*V1/ })).toHaveCount(3);

  await press(teacher, "Cut the room in two");
  await expect(olga.getByTestId("room-side")).toContainText("Cut off from the left side");
  await press(ben, "Dracula");
  await expect(teacher.getByTestId("room-hop").first()).toBeAttached();
  await isTold(ben, "You added Dracula");
  await press(li, "Walden");
  await isTold(li, "You added Walden");
  await li.reload();
  await isTold(li, "You added Walden");
  await press(li, "Emma");
  await isTold(li, "You removed Emma");
  await expect(teacher.getByTestId("room-right")).toContainText("2 writes");
  await inspect(teacher, "room-cut", "room");
  await inspect(li, "room-phone-cut");

  await press(teacher, "Heal the network");
  await expect(teacher.getByTestId("room-story")).toContainText("Who finds the conflict?");
  // A read can return the siblings once they have met, which they do at all three owners.
  await expect(teacher.getByTestId("room-node").filter({ hasText: /owner\s*V2\s*V4/ })).toHaveCount(3);
  await press(olga, "Read the cart");
  const siblings = [/V2 by <b>Ben, left side\s*Dracula\s*, Emma/, /V4 by 李小龙, right side\s*Walden/];
  await expect(olga.getByTestId("room-version")).toHaveText(siblings);
  await expect(teacher.getByTestId("room-story")).toContainText("Ольга found the conflict");
  await inspect(teacher, "room-found", "room");
  await inspect(olga, "room-phone-siblings");
  await press(olga, "Emma");
  await press(olga, "Merge and keep 2 of 3");
  await expect(teacher.getByTestId("room-version")).toHaveText([/V5 by Ольга\s*Dracula\s*, Walden/]);

  await teacher.reload();
  await expect(teacher.getByTestId("room-lobby")).toContainText("The last run ended");
  await press(teacher, "Start the cluster with 4 nodes");
  await isTold(ada, "restarted the cluster");
});

test("a read that is refused at once does not claim that the student's own node was silent @long", async () => {
  const [teacher, ada, ben] = [await room.device(WALL), await room.device(PHONE), await room.device(PHONE)];
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
  const link = await linkOfCode(teacher);
  await Promise.all([join(ada, link, "Ada"), join(ben, link, "Ben")]);
  await teacher.getByTestId("teach-new-group").fill("Pairs");
  await teacher.keyboard.press("Enter");
  for (const phone of [ada, ben]) await phone.getByRole("button", { name: /^Join it as/ }).click();
  await give(teacher, "room");
  await press(teacher, "Start the cluster with 2 nodes");
  await press(ada, "Emma");
  await isTold(ada, "You added Emma");
  await press(teacher, "Cut the room in two");
  await expect(ada.getByTestId("room-side")).toContainText("Cut off");
  await press(ada, "Read the cart");
  await isTold(ada, "too few nodes can be reached");
});
