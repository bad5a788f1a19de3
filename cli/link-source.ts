/** Finds the invite of a command: in a file, in the environment, or in the data folder of a running server. */

import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Invite } from "../src/client/api.ts";
import { parseInvite } from "../src/client/open/invite.ts";
import { decodeText } from "../src/host/driver/text-encodings.ts";
import { readUserFile } from "../src/server/user-files.ts";
import { readIdentityFile } from "../src/server/node/seed-identity.ts";
import { filesFolderOf } from "../src/server/storage/migrations/git-subfolder.ts";
import { findDataFolder } from "../src/server/storage/default-folder.ts";
import { recordedAddress } from "../src/server/storage/address-file.ts";
import { IDENTITY_FILE, hasCode, messageOf, unlessMissing } from "../src/server/storage/private-files.ts";
import { assertOneOf, usageFailure } from "./arguments.ts";
import type { Call } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";

const SOURCES = "Set TABRING_LINK to an invite link, or use --link-file FILE, or --data FOLDER of a running server";

/** `isLocalTls` is set if the seed is the HTTPS port of an application on this computer. */
type CommandInvite = Invite & { readonly isLocalTls?: boolean };

/** A flag takes precedence over the environment, and the environment over the default folder. */
export async function inviteOf(flags: Call["flags"], environment: NodeJS.ProcessEnv): Promise<CommandInvite> {
  assertOneOf(flags, "link-file", "data");
  const { "link-file": file, data } = flags;
  if (file !== undefined) return inviteIn(textOfFile(file), `The file ${JSON.stringify(file)}`);
  // An empty variable is usually a secret that CI did not supply. Falling back could reach another cluster.
  const link = data === undefined ? environment["TABRING_LINK"] : undefined;
  if (link !== undefined) return inviteIn(link, "TABRING_LINK");
  const folder = findDataFolder(data);
  return inviteOfServer(folder).catch((error: unknown) => {
    if (error instanceof CommandFailure) throw error;
    if (!hasCode(error, "EACCES", "EPERM"))
      throw usageFailure(`The data folder ${folder} cannot be read (${messageOf(error)})`, SOURCES);
    throw new CommandFailure(
      "refused",
      `This account may not read the data folder ${folder}. Run the command as the server's user, or use a link.`,
    );
  });
}

function textOfFile(path: string): string {
  if (/(secret|grant)=/.test(path))
    throw usageFailure("--link-file is a link, but must be the path of a file", "Save the link in a file");
  try {
    // A link is ASCII, so the encoding of any text around it does not matter.
    const text = decodeText(readUserFile(findDataFolder(path)), "lenient");
    // A server's `tabring.invite` also has links for phones and teachers, after its one main link.
    const main = text.match(/^Invite: .*/gm);
    return main?.length === 1 ? main[0] : text;
  } catch (error) {
    throw usageFailure(`--link-file names ${JSON.stringify(path)}, but ${messageOf(error)}`, "Check the path");
  }
}

/** No message quotes the text, because it may contain the secret. */
function inviteIn(text: string, source: string): Invite {
  let invite: Invite | undefined;
  try {
    invite = parseInvite(text);
  } catch (error) {
    throw new CommandFailure("usage", `${source}: ${messageOf(error)} In a shell, put the link in single quotes.`);
  }
  if (invite === undefined)
    throw usageFailure(
      `${source} ${text.trim() === "" ? "is empty" : "has no invite link"}`,
      'Use the whole link, including the part after "#"',
    );
  if (invite.seeds.includes("same-browser"))
    throw usageFailure(
      `${source} has a "same-browser" link, whose data only the tabs of that browser can reach`,
      "Use the link of a cluster that has a server",
    );
  return invite;
}

/** The data folder of --data or of this project, if it is this cluster's and can be read. */
export async function ownFolderOf(cluster: string, { data }: Call["flags"]): Promise<string | undefined> {
  try {
    const folder = filesFolderOf(findDataFolder(data));
    const identity = await readIdentityFile(folder);
    return typeof identity === "object" && identity.cluster === cluster ? folder : undefined;
  } catch {
    return undefined;
  }
}

/** Only reads a few small files. The folder's lock and database belong to the server. */
async function inviteOfServer(folder: string): Promise<CommandInvite> {
  const files = filesFolderOf(folder);
  const identity = await readIdentityFile(files);
  if (identity === "missing") throw usageFailure(`There is no link, and ${folder} is not a server's folder`, SOURCES);
  const failure = (fault: string, advice: string) =>
    new CommandFailure("unreachable", `${fault}. Nothing was read or written. ${advice}.`);
  if (identity === "corrupt")
    throw failure(`${join(files, IDENTITY_FILE)} is corrupt`, "Restart the server, which restores the file");
  if ((await unlessMissing(stat(join(files, "tabring.lock")))) === undefined)
    throw failure(`No server is running on the data folder ${folder}`, "Start it, then run the command again");
  const recorded = await recordedAddress(files);
  if (recorded === undefined)
    throw failure(
      `No server has recorded its address in ${folder}; the folder may be a copy`,
      "Start a server on it, or use a link",
    );
  return {
    cluster: identity.cluster,
    secret: identity.secret,
    seeds: [recorded.address],
    isLocalTls: recorded.isLocalTls,
  };
}
