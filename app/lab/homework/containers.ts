/**
 * Finds hand-ins in files as course platforms, mail programs and word processors deliver them. The kind of a file is
 * told from its content, because names get changed.
 *
 * Limits: a file, also in an archive, has FILE_MEGABYTES_MAX. One file unpacks to UNPACKED_MEGABYTES_MAX in all,
 * through DEPTH_MAX archives and mails.
 */

import { unzipSync } from "fflate";
import PostalMime from "postal-mime";
import { findHandIns, readHandIn } from "./hand-in.ts";
import type { Entry } from "./results.ts";

export const FILE_MEGABYTES_MAX = 200;
const UNPACKED_MEGABYTES_MAX = 500;
const TEXT_MEGABYTES_MAX = 20;
const DEPTH_MAX = 5;
/** Files that operating systems add to folders and archives. */
const CLUTTER = /(^|\/)(__MACOSX\/|\._|\.DS_Store$|Thumbs\.db$|desktop\.ini$)/i;
const MAIL = /^(From .*\r?\n)?([!-9;-~]+:.*\r?\n([ \t].*\r?\n)*)*?(mime-version|content-type):/i;
const RTF_MARKUP = /\{\\\*[^{}]*\}|\\u-?\d+ ?\??|\\'[\da-f]{2}|\\[a-z]+-?\d* ?|\\-/g;

/** `from` is a path that leads into archives and mails. */
export type Found = Pick<Entry, "from" | "content" | "sentAtMs">;

export const isClutter = (path: string): boolean => CLUTTER.test(path);
export const tooLarge = (from: string, megabytes: number): Found =>
  problem(from, `Not read: larger than ${megabytes} MB.`);
const problem = (from: string, words: string): Found => ({ from, content: { problem: words } });
const isIntact = ({ content }: Found): boolean => "block" in content && !("problem" in readHandIn(content.block));

/** Returns at least one result: each hand-in, or else the reason why there is none. */
export function findInFile(name: string, bytes: Uint8Array): Promise<Found[]> {
  return new Search().inFile(name, bytes, 0);
}

class Search {
  #unpackedBytes = 0;

  async inFile(from: string, bytes: Uint8Array, depth: number): Promise<Found[]> {
    const head = new TextDecoder().decode(bytes.subarray(0, 65_536));
    const isZip = head.startsWith("PK\x03\x04");
    const isMail = MAIL.test(head);
    if ((isZip || isMail) && depth === DEPTH_MAX) return [problem(from, "Not read: it is nested too deeply.")];
    let found: Found[];
    if (isZip) found = await this.#inZip(from, bytes, depth + 1);
    else if (isMail) found = await this.#inMailbox(from, bytes, depth + 1);
    else if (bytes.length > TEXT_MEGABYTES_MAX * 1e6) found = [tooLarge(from, TEXT_MEGABYTES_MAX)];
    else {
      const text = new TextDecoder().decode(bytes);
      found = inText(from, head.startsWith("{\\rtf") ? text.replaceAll("\\_", "-").replace(RTF_MARKUP, "") : text);
    }
    if (found.length > 0) return found;
    const isUnread = ["%PDF", "Rar!", "7z", "\x1f"].some((start) => head.startsWith(start));
    return [
      problem(from, isUnread ? "Not read: ask for the text file, or for a zip archive." : "Contains no hand-in."),
    ];
  }

  async #inZip(from: string, bytes: Uint8Array, depth: number): Promise<Found[]> {
    const found: Found[] = [];
    const pathOf = (name: string): string => `${from}/${nameInUtf8(name)}`;
    let files: Record<string, Uint8Array>;
    try {
      files = unzipSync(bytes, {
        filter: ({ name, originalSize }) => {
          if (name.endsWith("/") || isClutter(name)) return false;
          const fits = this.#unpackedBytes + originalSize <= UNPACKED_MEGABYTES_MAX * 1e6;
          if (originalSize > FILE_MEGABYTES_MAX * 1e6) found.push(tooLarge(pathOf(name), FILE_MEGABYTES_MAX));
          else if (!fits) found.push(problem(pathOf(name), "Not read: the archive is too large. Unpack it first."));
          else return (this.#unpackedBytes += originalSize) >= 0;
          return false;
        },
      });
    } catch {
      return [problem(from, "Not read: the archive is damaged, or needs a password. Try to unpack it yourself.")];
    }
    // Word and OpenDocument files are zip archives. Other archives may have a content.xml too, but no mimetype.
    const body = files["word/document.xml"] ?? (files["mimetype"] && files["content.xml"]);
    if (body !== undefined) return inText(from, new TextDecoder().decode(body).replaceAll("<w:noBreakHyphen/>", "-"));
    for (const [name, content] of Object.entries(files))
      found.push(...(await this.inFile(pathOf(name), content, depth)));
    return found;
  }

  /** In a mailbox file, each mail begins with a line that starts with "From ". */
  async #inMailbox(from: string, bytes: Uint8Array, depth: number): Promise<Found[]> {
    const isMailbox = new TextDecoder().decode(bytes.subarray(0, 5)) === "From ";
    if (!isMailbox) return this.#inMail(from, bytes, depth);
    const mails = new TextDecoder().decode(bytes).split(/^From .*\r?\n(?=[!-9;-~]+:)/m);
    const found: Found[] = [];
    for (const [i, mail] of mails.slice(1).entries()) {
      const inMail = await this.#inMail(`${from}/mail ${i + 1}`, mail, depth);
      found.push(...(inMail.length > 0 ? inMail : [problem(`${from}/mail ${i + 1}`, "Contains no hand-in.")]));
    }
    return found;
  }

  async #inMail(from: string, raw: Uint8Array | string, depth: number): Promise<Found[]> {
    const mail = await PostalMime.parse(raw).catch(() => undefined);
    if (mail === undefined) return [problem(from, "Not read: the mail is damaged.")];
    // The text and the HTML are two forms of one body.
    const forms = [inText(from, mail.text ?? ""), inText(from, mail.html ?? "")];
    const found = forms.find((form) => form.some(isIntact)) ?? forms.find((form) => form.length > 0) ?? [];
    const others: Found[] = [];
    for (const { filename, content } of mail.attachments)
      for (const each of await this.inFile(
        `${from}/${filename ?? "attachment"}`,
        new Uint8Array(content as ArrayBuffer),
        depth,
      ))
        ("block" in each.content ? found : others).push(each);
    const sentAtMs = Date.parse(mail.date ?? "") || undefined;
    // Attachments such as the picture in a signature are worth a note only if the mail has no hand-in.
    return found.length === 0 ? others : found.map((each) => ({ sentAtMs, ...each }));
  }
}

function inText(from: string, text: string): Found[] {
  return findHandIns(text).map((block) => ({ from, content: { block } }));
}

/** macOS writes names in UTF-8 without saying so, and fflate then reads them as Latin-1. */
function nameInUtf8(name: string): string {
  if (/[^\0-\xff]/.test(name)) return name;
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.from(name, (byte) => byte.charCodeAt(0)));
  } catch {
    return name;
  }
}
