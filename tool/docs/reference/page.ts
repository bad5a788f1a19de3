/** The API reference as Markdown. */

import { type Documented, type Export, ROOT } from "./exports.ts";

export const PAGE = `${ROOT}docs/reference.md`;

const HEAD = `# Reference

Everything that the package exports. \`npm run docs:reference\` makes this page from the doc comments, and a test
compiles its examples. [Errors](errors.md) have a page of their own. Any call refuses an argument of the wrong
type with an \`InvalidArgumentError\`.`;

/** What a newcomer looks for comes first. */
const FIRST = ["openStore", "Store", "Bucket", "Live"];
const rankOf = ({ name, isCall }: Export): number =>
  FIRST.includes(name) ? FIRST.indexOf(name) : FIRST.length + (isCall ? 0 : 1);

const code = (text: string): string => (text.includes("`") ? `\`\` ${text} \`\`` : `\`${text}\``);
const cell = (text: string): string =>
  text
    .replace(/\n\n|\n(?=- )/g, "<br>")
    .replace(/\s+/g, " ")
    .replaceAll("|", "\\|");

function section(heading: string, { name, signature, doc, members }: Documented): string[] {
  const long = members.filter((member) => member.doc.includes("```"));
  const rows = members.flatMap((one) =>
    long.includes(one) ? [] : `| ${cell(code(one.signature))} | ${cell(one.doc)} |`,
  );
  return [
    heading + name,
    signature === `interface ${name}` ? "" : code(signature),
    doc,
    rows.length === 0 ? "" : ["| member | |", "|---|---|", ...rows].join("\n"),
    ...long.flatMap((member) => section(`#### ${name}.`, member)),
  ];
}

export function referencePage(exports: readonly Export[]): string {
  const shown = exports
    .filter(({ name }) => !name.endsWith("Error"))
    .sort((a, b) => rankOf(a) - rankOf(b) || (a.name < b.name ? -1 : 1));
  const entries = [...new Set(exports.map(({ entry }) => entry))];
  const parts = entries.flatMap((entry) => [
    `## ${entry}`,
    ...shown.filter((one) => one.entry === entry).flatMap((one) => section("### ", one)),
  ]);
  const contents = entries.map((entry) => `[${entry}](#${entry.replace("/", "")})`).join(" · ");
  return `${[HEAD, contents, ...parts].filter((part) => part !== "").join("\n\n")}\n`;
}
