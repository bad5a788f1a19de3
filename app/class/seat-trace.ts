/** Detects whether this browser has ever joined a class, so that other browsers need not load the class code. */

/** The name of the database and of the tab's entry in `seats.ts`. */
export const SEATS = "tabring-pupil";

/** This tab's seat, as `seats.ts` has saved it. */
export function tabEntry(): unknown {
  try {
    return (JSON.parse(sessionStorage.getItem(SEATS) ?? "null") as unknown) ?? undefined;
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
