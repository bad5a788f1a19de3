import { randomBytes } from "node:crypto";
import { strToU8, zipSync } from "fflate";
import { expect, test } from "vitest";
import { findInFile } from "./containers.ts";
import { readHandIn, writeHandIn } from "./hand-in.ts";
import { type Homework, lockOf } from "./homework.ts";

const homework: Homework = { lock: lockOf("key"), title: "Week 3", group: "", tasks: ["counter"] };
// This source gives the packed text both "-" and "_", which some programs write in their own way.
const answers = { counter: { source: "// >>>???>>>???>>>???\n".repeat(9) } };
const handInOf = (name: string): string => writeHandIn(homework, { name, number: "1" }, answers);
const ADA = handInOf("Ada");
const base64 = (content: string | Uint8Array): string =>
  Buffer.from(content).toString("base64").replace(/.{76}/g, "$&\r\n");
const zip = (files: Record<string, string | Uint8Array>): Uint8Array =>
  zipSync(Object.fromEntries(Object.entries(files).map(([name, each]) => [name, Buffer.from(each)])));
const lines = (text: string, each: (line: string) => string): string => text.split("\n").map(each).join("");

const HEAD = "Received: by a.example\r\n\tfor b\r\nDate: Tue, 3 Nov 2026 10:00:00 +0000\r\nMIME-Version: 1.0\r\n";
const part = (type: string, content: string | Uint8Array, name?: string): string =>
  `Content-Type: ${type}\r\nContent-Transfer-Encoding: base64\r\n` +
  `${name === undefined ? "" : `Content-Disposition: attachment; filename="${name}"\r\n`}\r\n${base64(content)}\r\n`;
const mail = (kind: string, ...parts: string[]): string =>
  `${HEAD}Content-Type: multipart/${kind}; boundary=B\r\n\r\n` +
  `${parts.map((each) => `--B\r\n${each}`).join("")}--B--\r\n`;
const OUTLOOK = lines(ADA, (line) => `<p class=MsoNormal><span\r\nlang=EN-GB>${line}<o:p></o:p></span></p>\r\n`);
const DOCX = zip({
  "[Content_Types].xml": "<Types/>",
  "word/document.xml": lines(ADA, (line) => {
    const runs = [line.slice(0, 9), line.slice(9)].map((run) => `<w:r><w:t xml:space="preserve">${run}</w:t></w:r>`);
    return `<w:p w:rsidR="00A1">${runs.join('<w:proofErr w:type="spellStart"/>')}</w:p>`;
  }),
});

async function found(content: string | Uint8Array): Promise<string[]> {
  const results = await findInFile("file", typeof content === "string" ? strToU8(content) : content);
  return results.map(({ from, content }) => {
    const reading = "block" in content ? readHandIn(content.block) : content;
    return `${from}: ${"problem" in reading ? reading.problem : reading.name}`;
  });
}

test.each<[string, string | Uint8Array, string?]>([
  ["a zip archive", zip({ "a.txt": ADA }), "file/a.txt"],
  ["a Word document", DOCX],
  ["an OpenDocument text", zip({ mimetype: "", "content.xml": lines(ADA, (line) => `<text:p>${line}</text:p>`) })],
  ["RTF", `{\\rtf1\\ansi{\\fonttbl{\\f0 Calibri;}}\\f0\\fs22 ${lines(ADA, (line) => `${line}\\par\r\n`)}}`],
  ["RTF with a bookmark", `{\\rtf1 ${ADA.replace(/\n\w{20}/, "$&{\\*\\bkmkstart _GoBack}").replaceAll("-", "\\_")}}`],
  ["the base64 body of a mail", HEAD + part("text/plain; charset=utf-8", ADA)],
  ["both forms of an Outlook mail", mail("alternative", part("text/plain", ADA), part("text/html", OUTLOOK))],
  [
    "the HTML of a mail whose text is cut",
    mail("alternative", part("text/plain", ADA.slice(0, 200)), part("text/html", OUTLOOK)),
  ],
  ["Outlook's HTML alone", OUTLOOK],
  [
    "an attachment beside a picture",
    mail("mixed", part("text/plain", "Hello"), part("image/png", "PNG", "logo.png"), part("text/plain", ADA, "a.txt")),
    "file/a.txt",
  ],
  [
    "a document in an archive in a mail",
    mail("mixed", part("application/zip", zip({ "a.docx": DOCX }), "b.zip")),
    "file/b.zip/a.docx",
  ],
  ["text without its markers", `Here it is\n${ADA.replace(/^(\[|Homework|Student).*\n/gm, "")}Regards, Ada`],
  ["text without its last marker", `${ADA.replace("[END-OF-HAND-IN]", "")}Sent from my phone`],
])("a hand-in is found once in %s", async (_, content, from = "file") => {
  expect(await found(content)).toEqual([`${from}: Ada`]);
});

test("an archive with a folder per student gives each file a result, except the system's own files", async () => {
  const archive = zip({
    "Ada_1_assignsubmission_file/": "",
    "Ada_1_assignsubmission_file/a.txt": ADA,
    "__MACOSX/Ada_1_assignsubmission_file/._a.txt": "",
    ".DS_Store": "",
    "李明/b.zip": zip({ "b.txt": Buffer.from(`\uFEFF${handInOf("李明")}`, "utf16le") }),
    "Cem/c.pdf": "%PDF-1.7",
    "Dora/d.zip": zip({ "d.txt": ADA }).slice(0, -30),
    "Eva/e.txt": "",
    "content.xml": "<course/>",
  });
  expect(await found(archive)).toEqual([
    "file/Ada_1_assignsubmission_file/a.txt: Ada",
    "file/李明/b.zip/b.txt: 李明",
    expect.stringMatching(/^file\/Cem\/c.pdf: Not read: ask for the text file/),
    expect.stringMatching(/^file\/Dora\/d.zip: .*damaged/),
    "file/Eva/e.txt: Contains no hand-in.",
    "file/content.xml: Contains no hand-in.",
  ]);
});

test("each mail of a mailbox gets a result, with its date", async () => {
  const mails = [ADA, "Can I have more time?", handInOf("Ben")].map((text) => HEAD + part("text/plain", text));
  const mailbox = mails.map((each) => `From a@example.org Tue Nov  3 10:00:00 2026\r\n${each}\r\n`).join("");
  expect(await found(mailbox)).toEqual(["file/mail 1: Ada", "file/mail 2: Contains no hand-in.", "file/mail 3: Ben"]);
  expect((await findInFile("file", strToU8(mailbox)))[0]!.sentAtMs).toBe(Date.UTC(2026, 10, 3, 10));
});

test("an archive that is nested without end, or claims a huge file, is reported and not unpacked", async () => {
  let nested = zip({ a: ADA });
  for (let i = 0; i < 9; i++) nested = zip({ a: nested });
  expect(await found(nested)).toEqual([expect.stringContaining("nested too deeply")]);

  const huge = Buffer.from(zip({ a: randomBytes(300_000), b: ADA }));
  // The size of the first file, in the archive's central directory.
  huge.writeUInt32LE(3e8, huge.indexOf("PK\x01\x02", 300_000) + 24);
  expect(await found(huge)).toEqual(["file/a: Not read: larger than 200 MB.", "file/b: Ada"]);
});
