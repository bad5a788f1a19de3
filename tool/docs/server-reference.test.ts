/** Checks that the reference pages of the server and the command name exactly what the code has. */

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { commonFlags } from "../../cli/arguments.ts";
import { COMMANDS } from "../../cli/command-line.ts";
import { HELP } from "../../cli/settings.ts";
import { SERVER_OPTIONS } from "../../src/server/server-options.ts";
import { textOf } from "./page-snippets.ts";

const FLAG = /(?<=`--)[a-z-]+/g;

const sorted = (names: Iterable<string>): string[] => [...new Set(names)].sort();
const matches = (text: string, pattern: RegExp): string[] => sorted(text.match(pattern) ?? []);

/** Returns the cells of one column in all tables of the text, as one string. */
const column = (text: string, at: number): string =>
  [...text.matchAll(/^\|.*/gm)].map(([row]) => row.split("|")[at + 1]).join("\n");

/** Returns the text below a heading, up to the next heading of any level. */
const section = (text: string, heading: string): string =>
  text.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? "";

const optionsIn = (text: string): string[] => matches(column(text, 0), /(?<=`)\w+(?=`)/g);

test("docs/server-options.md lists every option of startServer and every flag of the server", () => {
  const page = textOf("docs/server-options.md");
  expect(optionsIn(page)).toEqual(sorted(Object.keys(SERVER_OPTIONS)));
  // The introduction describes these two.
  const flags = sorted([...matches(column(page, 1), FLAG), "help", "version"]);
  expect(flags).toEqual(matches(HELP, /(?<=^ {2}--)[a-z-]+/gm));
});

test("docs/dynamodb-local.md lists every option of startDynamoDbDev and every flag of its command", async () => {
  const table = section(textOf("docs/dynamodb-local.md"), "Options");
  // The file is an entry point of the package, so it cannot export its list of options.
  const [options = ""] = /interface DynamoDbDevOptions[^]*?\n}/.exec(textOf("src/server/dynamodb/dev-server.ts")) ?? [];
  expect(optionsIn(table)).toEqual(matches(options, /(?<=readonly )\w+(?=\?)/g));
  expect(matches(column(table, 1), FLAG)).toEqual(sorted(Object.keys((await COMMANDS["dynamodb-dev"]!()).flags)));
});

test("docs/commands.md has a section for every subcommand, which names its flags", async () => {
  const page = textOf("docs/commands.md");
  expect(matches(page, /(?<=^### ).+/gm)).toEqual(sorted(Object.keys(COMMANDS)));
  expect(matches(section(page, "Common flags"), FLAG)).toEqual(sorted(Object.keys(commonFlags())));
  for (const [name, load] of Object.entries(COMMANDS))
    if (name !== "dynamodb-dev")
      expect(matches(section(page, name), FLAG), name).toEqual(sorted(Object.keys((await load()).flags)));
});

test("docs/monitoring.md lists every metric and every alert", () => {
  const listed = column(textOf("docs/monitoring.md"), 0);
  const source = readdirSync(new URL("../../src/server", import.meta.url), { recursive: true, encoding: "utf8" })
    .filter((path) => /^(?!.*test).*\.ts$/.test(path))
    .map((path) => textOf(`src/server/${path}`))
    .join("\n");
  expect(matches(listed, /(?<=`)(tabring|process)_\w+/g)).toEqual(matches(source, /(?<=")(tabring|process)_\w+(?=")/g));
  expect(matches(listed, /Tabring\w+/g)).toEqual(matches(textOf("deploy/alerts.yml"), /(?<=alert: )\w+/g));
});
