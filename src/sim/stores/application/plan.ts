/** What a seed determines before it begins: the servers, the browsers, the keys, and which faults occur. */

import type { Prng } from "../../../base/prng.ts";
import type { KindName, Subject, Verb } from "./history.ts";
import { KINDS } from "./kinds.ts";

/** Who uses a browser of each type. A member's browser has member tabs, and any further tabs are light clients. */
export const PERSONS = {
  login: ["ada", "bob"],
  link: ["teacher", "pupil"],
  light: ["secret"],
  member: ["secret"],
} as const;

export const GUESTS = [...PERSONS.login, ...PERSONS.link];

export interface BrowserPlan {
  readonly name: string;
  readonly type: keyof typeof PERSONS;
  /** Whether it can link only to the first server, even after the faults. */
  readonly hasOneLink: boolean;
  readonly hasLocks: boolean;
  readonly diskMs: number;
  /** How far its clock is ahead of the servers'. */
  readonly aheadMs: number;
  /** In a member's browser, how many tabs are members. The default is 1. */
  readonly memberTabs?: number;
  /** A script has no cache and no outbox. */
  readonly isScript?: boolean;
}

export interface KeyPlan extends Subject {
  /** The call with which the server writes the first value, if there is one. */
  readonly first: Verb | undefined;
  readonly verbs: readonly Verb[];
}

export interface Plan {
  readonly servers: number;
  readonly browsers: readonly BrowserPlan[];
  readonly keys: readonly KeyPlan[];
  readonly faults: readonly string[];
  readonly steps: number;
  /** True in the workload "edits". */
  readonly onlyEdits?: boolean;
  /** True if every tab of a member's browser is a member, and if faults also strike whole devices. */
  readonly hasDevices?: boolean;
  /** True in the workload "edits,busy". */
  readonly isBusy?: boolean;
  /** With the workload "lines": the lowest rate of any line, in kbit. */
  readonly slowestKbit?: number | undefined;
  /** How the floor rises: through the shortest `forgetAfterMs` and purges, or through purges alone. */
  readonly forgets?: "age" | "purge" | undefined;
}

const SHARED = ["plain", "sealed", "record", "counter", "set", "yjs", "file"] as const;

/** How far the first browser's clock is ahead, and the second one's behind. */
export function skewMsOf(seed: number): number {
  if (seed % 5 === 2) return 3_600_000;
  // Mutants are pinned to the lower seeds.
  return seed % 5 === 4 && seed > 54 ? [1_000, 3_000, 8_000][seed % 3]! : 0;
}

/** Each seed has only some of the kinds and faults, so that those few meet often. */
export function samplePlan(prng: Prng, allFaults: readonly string[], without: readonly string[], skewMs: number): Plan {
  const isOn = (name: string) => !without.includes(name);
  const servers = prng.chance(1 / 3) && isOn("second-server") ? 2 : 1;
  const types = Array.from({ length: prng.between(2, 3) }, () => prng.pick(["login", "link", "light"] as const)!);
  const hasMember = prng.chance(1 / 4) && isOn("member");
  // Most browsers then reach only the first server, as on a network that blocks WebRTC.
  const isFirewalled = prng.chance(1 / 4);
  const browsers = [...types, ...(hasMember ? (["member"] as const) : [])].map((type, i) => {
    const isBehindFirewall = prng.chance(0.7) && isFirewalled;
    return {
      name: "ABCD"[i]!,
      type,
      hasOneLink: (prng.chance(1 / 4) || isBehindFirewall) && type !== "member",
      hasLocks: prng.chance(3 / 4) || type === "member",
      diskMs: prng.pick([1, 5, 20])!,
      aheadMs: (isOn("clock-skew") && [skewMs, -skewMs][i]) || 0,
    };
  });
  const drawn = prng.shuffled(SHARED).slice(0, prng.between(1, 3));
  const kinds = new Set<KindName>(drawn.filter(isOn));
  const owners = prng.chance(1 / 2) || kinds.size === 0 ? GUESTS : [];
  return {
    servers,
    browsers,
    keys: [...[...kinds].flatMap(keysOf), ...owners.map((owner) => ({ ...keyOf("private", owner, "put"), owner }))],
    faults: allFaults.filter((name) => prng.chance(0.7) && isOn(name)),
    steps: prng.between(30, 70),
  };
}

/** Members and second servers have the most to get wrong about forgetting, so these seeds have more of them. */
export function withForgetting(prng: Prng, plan: Plan, without: readonly string[]): Plan {
  const { keys, browsers } = plan;
  const hasMember = browsers.some(({ type }) => type === "member");
  const addsMember = prng.chance(1 / 3) && !hasMember && !without.includes("member");
  const member = { name: "D", type: "member", hasOneLink: false, hasLocks: true } as const;
  return {
    ...plan,
    servers: prng.chance(1 / 4) && !without.includes("second-server") ? 2 : plan.servers,
    browsers: addsMember ? [...browsers, { ...member, diskMs: 1, aheadMs: 0 }] : browsers,
    keys: keys.some(({ kind }) => kind === "plain") ? keys : [...keys, ...keysOf("plain")],
    steps: Math.ceil(plan.steps / 2),
    forgets: prng.chance(1 / 4) ? "age" : "purge",
  };
}

/** One server and three or four member tabs, so that some tabs own no copy of a key, and tabs can form a quorum. */
export function withOnlyMembers(plan: Plan): Plan {
  const member = { type: "member", hasOneLink: false, hasLocks: true } as const;
  const browsers = plan.browsers.slice(0, 3).map((each, i) => ({ ...each, ...member, memberTabs: i === 0 ? 2 : 1 }));
  return { ...plan, servers: 1, browsers };
}

/** The remainders are irregular so that the seeds which have found faults keep their plans. */
export function editSetupOf(seed: number): "tabs alone" | "tabs and server" | "as in application" {
  if ([0, 2, 3, 5].includes(seed % 8)) return "tabs alone";
  return [1, 4, 14].includes(seed % 16) ? "tabs and server" : "as in application";
}

/** Two to four browsers, of which those of members have one to three tabs. Without a server, all are members. */
export function withDevices(prng: Prng, plan: Plan, hasServer: boolean, faults: readonly string[]): Plan {
  const member = { type: "member", hasOneLink: false, hasLocks: true } as const;
  const browsers = Array.from({ length: prng.between(2, 4) }, (_, i) => ({
    ...(plan.browsers[i] ?? { ...member, diskMs: 5, aheadMs: 0 }),
    ...((!hasServer || i === 0) && member),
    name: "ABCD"[i]!,
    memberTabs: prng.between(1, 3),
  }));
  return {
    ...plan,
    // Only a keeping server raises the floor.
    ...(!hasServer && { servers: 0, forgets: undefined }),
    browsers,
    faults: [...plan.faults, ...faults.filter(() => prng.chance(0.6))],
    hasDevices: true,
  };
}

/** Users edit several times a second, and the only faults are brief silences, so that many updates are in doubt. */
export function withBusyUsers(plan: Plan): Plan {
  return { ...plan, isBusy: true, faults: [], steps: 3 * plan.steps };
}

export function keyOf(kind: KindName, name: string, first?: Verb, verbs = KINDS[kind].verbs): KeyPlan {
  const key = kind === "file" ? `files/${name}` : name;
  const onlyGrows = first !== undefined && verbs.every((verb) => verb === "update" || verb === "create");
  return { address: `${kind}/${key}`, key, kind, merges: KINDS[kind].merges, onlyGrows, first, verbs };
}

function keysOf(kind: KindName): KeyPlan[] {
  const { verbs } = KINDS[kind];
  const first = verbs.includes("put") ? "put" : "update";
  const growing = verbs.filter((verb) => verb === "update" || verb === "create");
  const keys = [keyOf(kind, "old", first), keyOf(kind, "new")];
  if (growing.length > 0 && growing.length < verbs.length) keys.push(keyOf(kind, "list", first, growing));
  if (verbs.includes("create"))
    keys.push(keyOf(kind, "initial", "create", growing), keyOf(kind, "log", undefined, growing));
  return keys;
}

export function describePlan({ servers, browsers, keys, faults, slowestKbit, forgets }: Plan): string {
  const each = browsers.map(
    ({ name, type, hasOneLink, aheadMs, memberTabs = 1 }) =>
      `${name}=${type}${type === "member" && memberTabs > 1 ? `*${memberTabs}` : ""}` +
      `${hasOneLink ? ",one-link" : ""}${aheadMs ? ",skewed" : ""}`,
  );
  const kinds = [...new Set(keys.map(({ kind }) => kind))];
  const lines = slowestKbit === undefined ? "" : `lines from ${slowestKbit} kbit `;
  const horizon = forgets === undefined ? "" : `forgets by ${forgets} `;
  return `${lines}${horizon}servers=${servers} ${each.join(" ")}; ${kinds.join(" ")}; faults: ${faults.join(" ")}`;
}
