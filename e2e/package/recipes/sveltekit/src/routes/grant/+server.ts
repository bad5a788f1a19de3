// src/routes/grant/+server.ts
import type { RequestHandler } from "@sveltejs/kit";
import { runningServer } from "tabring/server";

export const POST: RequestHandler = async ({ locals: { user } }) =>
  Response.json(user ? await runningServer().store.grant({ role: "user", user, expiresMs: 900_000 }) : null);
