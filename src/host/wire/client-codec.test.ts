import { expect, test } from "vitest";
import { clientCodec, isForMembers } from "./client-codec.ts";
import { kindOfMessage } from "./codec.ts";

test("a client ignores exactly the kinds that only members can decode", () => {
  for (let id = 0; id < 256; id++) {
    const bytes = Uint8Array.of(1, id);
    const kind = kindOfMessage(bytes);
    if (kind !== undefined) expect(isForMembers(bytes), kind).toBe(clientCodec.kindOfMessage(bytes) === undefined);
    else if (id < 128) expect(isForMembers(bytes)).toBe(false);
  }
});
