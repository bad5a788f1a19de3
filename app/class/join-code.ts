/** The page's side of the short codes for joining a class. `src/server/http/join-codes.ts` explains the design. */

import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import * as v from "valibot";
import { type Invite, fragmentOf, parseInvite } from "../shared/invite.ts";
import { post } from "../shared/server.ts";

const CODE = /^[0-9A-Z]{8}$/;
const linkSchema = v.pipe(v.string(), v.parseJson(), v.object({ cluster: v.string(), grant: v.string() }));

/** Ignores case, spaces and dashes, and reads O as 0, and I and L as 1. Undefined if the text cannot be a code. */
export function codeIn(typed: string): string | undefined {
  const letters = typed
    .normalize("NFKC")
    .toUpperCase()
    .replace(/[\s\p{Pd}\p{Cf}]/gu, "");
  const code = letters.replaceAll("O", "0").replace(/[IL]/g, "1");
  return CODE.test(code) ? code : undefined;
}

/** Registers or renews the code of a guest link. Undefined if the server does not provide one. */
export async function openCode(teacher: Invite, grant: string): Promise<string | undefined> {
  const { status, text } = await post("join", { do: "open", ...registration(teacher, grant) });
  return status === 200 && CODE.test(text) ? text : undefined;
}

/** If this fails, the code leads to a link that admits nobody until the server drops it. */
export async function closeCode(teacher: Invite, grant: string): Promise<void> {
  await post("join", { do: "close", ...registration(teacher, grant) });
}

function registration({ cluster, secret }: Invite, grant: string) {
  return { cluster, grant, key: bytesToHex(sha256(utf8ToBytes(`join code ${secret}`))) };
}

/** Returns the student's invite, or an explanation for the student. */
export async function findClass(typed: string): Promise<Invite | string> {
  const code = codeIn(typed);
  if (code === undefined) return "A class code has 8 letters and digits. Type it as your teacher’s screen shows it.";
  const { status, text } = await post("join", { do: "find", code });
  if (status === 429) return "Too many wrong codes came from this network. Wait a few seconds, then try again.";
  if (status === 404 && text.startsWith("No class"))
    return "No open class has this code. Compare the code and this page’s address with your teacher’s screen.";
  const { success, output } = v.safeParse(linkSchema, text);
  const invite = success ? parseInvite(fragmentOf({ ...output, secret: "", class: "pupil" })) : undefined;
  if (invite?.grant !== undefined) return invite;
  return "No class server answers at this address. Check your connection and the address on your teacher’s screen.";
}
