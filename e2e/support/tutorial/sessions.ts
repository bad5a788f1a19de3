import { randomUUID } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";

const passwords = new Map(Object.entries({ ada: "engine", bob: "bridge" }));
const sessions = new Map<string, string>();
const idOf = (request: IncomingMessage) => /\bsession=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1] ?? "";

export const userOf = (request: IncomingMessage) => sessions.get(idOf(request));

export async function signIn(request: IncomingMessage, response: ServerResponse) {
  const { user = "", password = "" } = Object.fromEntries(new URLSearchParams(await text(request)));
  if (passwords.get(user) !== password) return response.writeHead(401).end("Wrong name or password.");
  const id = randomUUID();
  sessions.set(id, user);
  return response.writeHead(303, { Location: "/", "Set-Cookie": `session=${id}; HttpOnly; SameSite=Lax` }).end();
}

export function signOut(request: IncomingMessage, response: ServerResponse) {
  sessions.delete(idOf(request));
  return response.end();
}
