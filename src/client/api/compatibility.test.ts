/** Code that compiled against release 0.3.0 and once stopped compiling. `npm run types` is what checks it. */

import { expectTypeOf, test } from "vitest";
import type {
  ArchiveManifestInfo,
  GuestStatus,
  RestoreReport,
  SkipReason,
  SkippedItem,
  SkippedKey,
} from "../../index.ts";

type RequiredKeys<Type> = { [Name in keyof Type]-?: object extends Pick<Type, Name> ? never : Name }[keyof Type];

test("a switch over the reasons of a restore stays exhaustive", () => {
  type Reason = "changed" | "deleted" | "expired";
  expectTypeOf<[SkipReason, SkippedKey["reason"], SkippedItem["reason"]]>().toEqualTypeOf<[Reason, Reason, Reason]>();
});

test("a report or a status that an application builds, as in its tests, needs no further fields", () => {
  expectTypeOf<RequiredKeys<RestoreReport>>().toEqualTypeOf<
    | "keys"
    | "written"
    | "broughtBack"
    | "unchanged"
    | "kept"
    | "keptBecause"
    | "versions"
    | "skipped"
    | "tables"
    | "archive"
  >();
  expectTypeOf<Extract<RequiredKeys<ArchiveManifestInfo>, "roles" | "lacksRoles">>().toBeNever();
  expectTypeOf<RequiredKeys<GuestStatus>>().toEqualTypeOf<
    "role" | "scopes" | "grant" | "access" | "expiresAt" | "remembered" | "loginFailure"
  >();
});
