/** Checks that the decoder of typed keys reverses their encoder. */

import { expect, test } from "vitest";
import { keyPartOf } from "../../dynamodb/values/key-part.ts";
import { normalizeNumber } from "../../dynamodb/values/number.ts";
import { typedKeyOf } from "./typed-key.ts";

const NUMBERS = ["0", "1", "12.5", "1200", "0.025", "1e-130", `9.${"9".repeat(37)}e125`];

test.each([
  ...NUMBERS.flatMap((number) => [number, `-${number}`]).map((number) => ["N", normalizeNumber(number)]),
  ...["a", "\0", "\ufeffcaf\u00e9 \u{1f4da}"].map((text) => ["S", text]),
  ...["AA==", "AP8=", "+/+/", "AAECAw=="].map((bytes) => ["B", bytes]),
])("a key of type %s is decoded to %j", (type, value) => {
  const settings = JSON.stringify({ key: { partition: [{ name: "id", type }], sort: [] } });
  expect(typedKeyOf([keyPartOf({ [type]: value })], settings)).toEqual([value]);
});
