import { readFileSync, readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { isShopKey } from "./shop-keys.ts";

test("every bucket that the shop or the class opens is protected from the lab's text", () => {
  const sources = readdirSync("app", { recursive: true, encoding: "utf8" }).filter((file) =>
    /^(state|class|shop)\b.*(?<!\.test)\.ts$/.test(file),
  );
  const buckets = sources.flatMap((file) =>
    [...readFileSync(`app/${file}`, "utf8").matchAll(/\.bucket\("([\w-]+)"/g)].map(([, name]) => name),
  );
  expect(buckets).toContain("carts");
  expect(buckets.filter((name) => !isShopKey(`${name}/any`))).toEqual([]);
  expect(isShopKey("notes/1")).toBe(false);
});
