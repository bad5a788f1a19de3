// src/routes/notes/+layout.ts
import { type LoadEvent, redirect } from "@sveltejs/kit";
import { AccessError, openStore } from "tabring";

export const ssr = false;

export async function load({ fetch }: LoadEvent) {
  const post = async (path: string) => {
    const timeout = new AbortController(); // Safari 15 has no AbortSignal.timeout.
    setTimeout(() => timeout.abort(), 10_000);
    const response = await fetch(path, { method: "POST", signal: timeout.signal });
    if (!response.ok) throw new Error(`${path}: ${response.status}`);
    return response;
  };
  const grant = async () => (await post("/grant")).json();
  try {
    return { store: await openStore({ grant, endSession: () => post("/sign-out"), shared: true }) };
  } catch (error) {
    if (error instanceof AccessError) redirect(303, "/"); // Nobody is signed in.
    throw error;
  }
}
