/** The keys of the receipts of a server's reactions begin with this; see `src/server/reactions/receipts.ts`. */
export const RECEIPTS = "$reactions/";
