/**
 * The parts of a member that only the options `history` and `removeAfterMs` use. Pages load this file as a lazy chunk,
 * and only if they set one of these options.
 */

export { HistoryLedger } from "./backup/history-ledger.ts";
export { HistoryPruner } from "./backup/history-pruner.ts";
export { AutoRemoval } from "./membership/auto-removal.ts";
