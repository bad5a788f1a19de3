/** Detects whether this browser has ever joined a class, so that other browsers need not load the class code. */

import type { Seat } from "./seats.ts";

/** The name of the database and of the tab's entry in `seats.ts`. */
export const SEATS = "tabring-pupil";

export function tabSeat(): Seat | undefined {
  try {
    return (JSON.parse(sessionStorage.getItem(SEATS) ?? "null") as Seat | null) ?? undefined;
  } catch {
    return undefined; // storage is blocked
  }
}

export async function hasSeats(): Promise<boolean> {
  try {
    return sessionStorage.getItem(SEATS) !== null || (await indexedDB.databases()).some(({ name }) => name === SEATS);
  } catch {
    return false; // storage is blocked
  }
}
