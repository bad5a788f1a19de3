/** Stands in for your own login. A real one stores password hashes, limits attempts, and expires its sessions. */

import { randomUUID } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";

const USERS = [
  { id: "u1", name: "Ada", password: "engine", team: "red" },
  { id: "u2", name: "Bob", password: "bridge", team: "red" },
  { id: "u3", name: "Cyd", password: "circus", team: "blue" },
];
const FORM_LENGTH_MAX = 1_024;

const sessions = new Map<string, (typeof USERS)[number]>();
const sessionOf = (request: IncomingMessage) => /\bsession=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1] ?? "";

/** A session needs a second cookie, which scripts can delete, so that a page can sign out while it is offline. */
export const userOf = (request: IncomingMessage) =>
  /\bsigned-in=yes/.test(request.headers.cookie ?? "") ? sessions.get(sessionOf(request)) : undefined;

export async function signIn(request: IncomingMessage, response: ServerResponse): Promise<ServerResponse> {
  let body = "";
  for await (const chunk of request) body = (body + String(chunk)).slice(0, FORM_LENGTH_MAX);
  const form = new URLSearchParams(body);
  const user = USERS.find(({ name, password }) => name === form.get("name") && password === form.get("password"));
  if (user === undefined) return response.writeHead(401).end("Wrong name or password. Go back and try again.");
  const session = randomUUID();
  sessions.set(session, user);
  // Add "Secure" when you serve HTTPS.
  const cookies = [`session=${session}; HttpOnly; SameSite=Lax`, "signed-in=yes; SameSite=Lax"];
  return response.writeHead(303, { Location: "/", "Set-Cookie": cookies }).end();
}

export function signOut(request: IncomingMessage, response: ServerResponse): ServerResponse {
  sessions.delete(sessionOf(request));
  return response.writeHead(204).end();
}
