import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { goneEntry } from "../membership/member-entries.ts";
import type { Message } from "./message.ts";
import { nodeNamed, viewOf } from "../testing/stub-environment.ts";
import {
  FORMS,
  PROTOCOL_VERSION,
  formOf,
  olderProtocol,
  reads,
  sharedVersion,
  versionBetween,
} from "./protocol-versions.ts";

const kinds = Object.keys(FORMS) as Message["kind"][];
const version = fc.integer({ min: 1, max: 9 });

describe("message formats", () => {
  test("are listed in ascending order, within the versions of this build", () => {
    for (const kind of kinds) {
      const forms = FORMS[kind];
      expect([...forms].sort((a, b) => a - b)).toEqual(forms);
      expect(new Set(forms).size).toBe(forms.length);
      expect(forms[0]).toBeGreaterThanOrEqual(1);
      expect(forms.at(-1)).toBeLessThanOrEqual(PROTOCOL_VERSION);
    }
  });

  test("every version adds a format", () => {
    const versions = new Set(kinds.flatMap((kind) => FORMS[kind]));
    for (let version = 1; version <= PROTOCOL_VERSION; version++) expect(versions).toContain(version);
  });

  test("pings and gossip exist in version 1, so that any two builds can exchange their versions", () => {
    for (const kind of ["ping", "pong", "gossip-digest", "gossip-versions", "gossip-news"] as const)
      expect(FORMS[kind][0]).toBe(1);
  });

  // Paper: E18.
  test("a message is written in the newest format that its reader supports", async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...kinds), version, (kind, most) => {
        const known = FORMS[kind].filter((form) => form <= most);
        expect(formOf(kind, most)).toBe(known.length === 0 ? undefined : Math.max(...known));
        expect(reads(most, kind)).toBe(known.length > 0);
      }),
    );
  });
});

describe("the version between two nodes", () => {
  const view = { ...viewOf({ nodes: 1, n: 1, r: 1, w: 1 }) };
  const gossiping = (protocolMax: number) => ({
    ...view,
    members: view.members.map((member) => ({ ...member, protocolMax })),
  });

  test("is the lower of their versions, and the handshake takes precedence over gossip", async () => {
    await fc.assert(
      fc.property(version, fc.option(version, { nil: undefined }), version, (own, greeted, gossiped) => {
        const between = versionBetween(own, greeted, gossiping(gossiped), nodeNamed(1));
        expect(between).toBe(Math.min(PROTOCOL_VERSION, own, greeted ?? gossiped));
      }),
    );
  });

  test("is this build's version for an unknown peer", () => {
    expect(versionBetween(Infinity, undefined, undefined, nodeNamed(1))).toBe(PROTOCOL_VERSION);
    expect(versionBetween(Infinity, undefined, gossiping(1), nodeNamed(2))).toBe(PROTOCOL_VERSION);
  });

  test("appears in a send effect only if it is older than this build's version", () => {
    expect(olderProtocol(1)).toEqual({ protocol: 1 });
    expect(olderProtocol(PROTOCOL_VERSION)).toEqual({});
  });
});

// Paper: E18.
test("the shared version is the newest that all members read, up to the ceiling", async () => {
  const member = fc.record({ protocolMax: version, gone: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(member, { minLength: 1, maxLength: 6 }), version, (drawn, ceiling) => {
      const view = viewOf({ nodes: drawn.length, n: 1, r: 1, w: 1 });
      const members = view.members.map((entry, i) => {
        const told = { ...entry, protocolMax: drawn[i]!.protocolMax };
        return drawn[i]!.gone ? goneEntry(told, "removed", entry.node, 1) : told;
      });
      const remaining = drawn.filter(({ gone }) => !gone).map(({ protocolMax }) => protocolMax);
      expect(sharedVersion({ ...view, members }, ceiling)).toBe(Math.min(ceiling, ...remaining));
    }),
  );
});
