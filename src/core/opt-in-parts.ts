/**
 * The parts of a member that only the options `history` and `removeAfterMs` use. Pages load this file as a lazy chunk,
 * and only if they set one of these options.
 */

export { HistoryLedger } from "./dynamo/replica/history-ledger.ts";
export { HistoryPruner } from "./extensions/backup/history-pruner.ts";
export { AutoRemoval } from "./dynamo/membership/auto-removal.ts";
