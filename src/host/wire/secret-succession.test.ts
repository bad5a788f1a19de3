import { describe, expect, test } from "vitest";
import { toBase64Url } from "../../base/base64.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { memberKeys, pinOf } from "./grant.ts";
import { NO_SUCCESSION, parseSuccessionReply, successionCheck, successionProver } from "./secret-succession.ts";
import { parseClientMessage } from "./signaling.ts";

const cluster = "shop";
const issuer = (n: number) => ({ cluster, secret: new Uint8Array(32).fill(n) });
const pin = (n: number) => pinOf(memberKeys(issuer(n)).publicKey);
const fingerprint = (n: number) => fingerprintOf(issuer(n).secret);

/** A server whose secret is `current`, and which has had the `former` ones. */
const server = (current: number, ...former: number[]) =>
  successionProver(issuer(current), {
    retired: former.map(fingerprint),
    memberKeys: Object.fromEntries(former.map((n) => [pin(n), toBase64Url(memberKeys(issuer(n)).privateKey)])),
  });

describe.each([false, true])("a browser that knows a pin rather than a secret: %s", (isPin) => {
  const keyOf = isPin ? pin : fingerprint;
  function accepts(stored: number, next: number, answer: ReturnType<typeof server>): boolean {
    const check = successionCheck(cluster, { isPin, next: keyOf(next), known: [keyOf(stored)] }, issuer(99).secret);
    const request = parseClientMessage(JSON.stringify(check.request)) as typeof check.request;
    return check.replaced(parseSuccessionReply(JSON.stringify(answer(request)))) === keyOf(stored);
  }

  test("accepts the current secret after any number of changes", () => {
    expect([1, 2, 3].map((stored) => accepts(stored, 4, server(4, 1, 2, 3)))).toEqual([true, true, true]);
  });

  test("refuses a stranger's secret, even with the real server's reply", () => {
    expect([accepts(1, 9, server(9, 8)), accepts(1, 9, server(2, 1))]).toEqual([false, false]);
  });

  test("refuses a former secret, and one that an excluded member has made from it", () => {
    expect([accepts(2, 1, server(2, 1)), accepts(2, 1, server(1)), accepts(2, 9, server(9, 1))]).not.toContain(true);
  });

  test("refuses a proof from another key that is filed under the known pin", () => {
    const keys = { [pin(1)]: toBase64Url(memberKeys(issuer(8)).privateKey) };
    expect(accepts(1, 9, successionProver(issuer(9), { retired: [pin(1)], memberKeys: keys }))).toBe(false);
  });
});

test("a challenge of low order gets no proof, and a malformed reply proves nothing", () => {
  const request = { type: "succession", cluster, challenge: "0".repeat(64), pins: [pin(1)] } as const;
  expect(server(2, 1)({ ...request, pins: [...request.pins] }).pinProofs).toEqual([]);
  for (const reply of ["", "null", '{"type":"error"}', new ArrayBuffer(1)])
    expect(parseSuccessionReply(reply)).toBe(NO_SUCCESSION);
});
