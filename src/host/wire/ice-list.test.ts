import { expect, test } from "vitest";
import { checkIceServers } from "./ice-list.ts";
import { decodeServerNews, encodeServerNews } from "./signaling-news.ts";

const login = { username: "ada", credential: "hunter2" };

test.each([
  "stun:one.test",
  "stuns:one.test.:5349",
  "stun:127.0.0.1:65535",
  "stun:[::1]:3478",
  "turn:my_turn.test?transport=udp",
  "turns:one.test:443?transport=tcp",
])("the address %s is accepted, and a server can hand it out", (urls) => {
  const iceServers = [{ urls, ...login }];
  expect(checkIceServers(iceServers)).toEqual(iceServers);
  expect(decodeServerNews(encodeServerNews({ iceServers, servers: [] }))?.iceServers).toEqual(iceServers);
});

test.each<readonly [unknown, string]>([
  [{ urls: "stun:one.test?transport=udp" }, '"stun:one.test?transport=udp", but browsers refuse a STUN address'],
  [{ urls: "stun:one.test?" }, "with a query"],
  [{ urls: "turn:one.test?transport=tls", ...login }, "transport=udp or transport=tcp"],
  [{ urls: "turn:one.test?password=hunter2", ...login }, "transport=udp or transport=tcp"],
  [{ urls: "stun:one.test:0" }, "ports go from 1"],
  [{ urls: "stun:one.test:65536" }, "ports go from 1"],
  ...[
    "stun:",
    "stun::3478",
    "stun:a:",
    "stun:a:b",
    "stun://a",
    "stun:a#b",
    "stun:::1",
    "stun:[::1",
    "a.test",
    " stun:a",
  ]
    .concat("stun:a,stun:b", "stun:a\n")
    .map((urls) => [{ urls }, "the form is stun:HOST"] as const),
  [{ urls: "turn:ada:hunter2@one.test" }, "a login in its address"],
  [{ urls: ["stun:one.test", "turn:one.test"], username: "ada", password: "hunter2" }, "without `credential`"],
  [{ urls: "turn:one.test", ...login, username: "" }, "without `username`"],
  [{ urls: "turn:one.test", ...login, username: 1_700_000_000 }, "`username` that is not a string"],
  [{ urls: "turn:one.test", ...login, username: "ü".repeat(300) }, "`username` that is too long"],
  [{ urls: "turn:one.test", ...login, credential: "hunter2\n" }, "`credential` with a line break"],
  [{ url: "stun:one.test" }, "not an object with `urls`"],
  ["stun:one.test", "not an object with `urls`"],
  [null, "not an object with `urls`"],
  [{ urls: [] }, "has 0 addresses"],
  [{ urls: [7] }, "not a short string"],
])("%j is refused with its position and cause, and without its password", (server, cause) => {
  const fault = checkIceServers([{ urls: "stun:fine.test" }, server]);
  expect(fault).toMatch(/^server 2 /);
  expect(fault).toContain(cause);
  expect(fault).not.toContain("hunter2");
});

test("the update of a server still decodes if browsers refuse one of its addresses", () => {
  const news = { iceServers: [{ urls: "stun:one.test?transport=udp" }], servers: [] };
  expect(decodeServerNews(encodeServerNews(news))).toEqual(news);
});
