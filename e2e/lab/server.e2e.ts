/**
 * Tests a simulated world with a server outside the ring. While the server is down, a new node can join through a
 * member, but has to wait if it knows only the server. Also tests added latency.
 */

import { expect } from "@playwright/test";
import { chooseNode, assertAccessible, look, pass, test } from "../support/lab-page.ts";

test("without the server, puts succeed and a new node joins through a member, or waits if it knows none", async ({
  openLab,
}) => {
  const page = await openLab();
  const stateOf = (name: string) => page.locator(`[data-node="${name}"]`);
  const act = (name: string): Promise<void> => page.locator(`[data-act="${name}"]`).click();
  const membersSeenBy = (name: string): Promise<number> =>
    page.evaluate((name) => {
      const { world, nodes } = window.tabringLab!.scene;
      const id = nodes.find((node) => node.name === name)?.id;
      return (id === undefined ? undefined : world.viewOf(id)?.view?.members.length) ?? 0;
    }, name);
  await look(page, "World");
  await expect(page.getByTestId("lab-server")).toHaveCount(0);
  await page.getByTestId("lab-with-server").check();
  await page.getByTestId("lab-begin").click();
  await expect(stateOf("srv")).toHaveAttribute("data-state", "running");
  await expect(stateOf("srv")).toHaveAttribute("aria-label", /^Server Srv/);
  const holders = await page.evaluate(() => {
    const { world, nodes } = window.tabringLab!.scene;
    const owners = new Set(world.listsAt(nodes[0]!.id).flatMap((list) => list.owners));
    return nodes.filter(({ id }) => owners.has(id)).map(({ name }) => name);
  });
  expect(holders).toEqual(["a", "b", "c", "d", "e"]);
  await page.getByTestId("lab-server").click();
  await expect(stateOf("srv")).toHaveAttribute("data-state", "down");

  await look(page, "Key");
  await page.getByTestId("lab-value").fill("without the server");
  await page.getByTestId("lab-put").click();
  await pass(page, 1);
  await look(page, "Request");
  await expect(page.getByTestId("lab-outcome")).toHaveAttribute("data-outcome", "ok");
  await look(page, "Node");
  await act("join");
  await act("join-by-member");
  await pass(page, 20);
  expect([await membersSeenBy("n1"), await membersSeenBy("n2")]).toEqual([0, 7]);
  await look(page, "World");
  await expect(page.getByTestId("lab-server")).toHaveText("Start the server again");
  await assertAccessible(page, "#panel");
  await page.getByTestId("lab-server").click();
  await pass(page, 20);
  expect([await membersSeenBy("n1"), await membersSeenBy("n2")]).toEqual([8, 8]);

  await look(page, "Node");
  await chooseNode(page, "a");
  await act("latency");
  await expect(page.getByTestId("lab-node-state")).toContainText("its messages take 300 ms longer each way");
  await assertAccessible(page);
  await act("latency");
  await expect(page.getByTestId("lab-node-state")).not.toContainText("longer each way");
});
