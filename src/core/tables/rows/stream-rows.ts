/** The addresses of the rows that DynamoDB's streams store (`core/dynamodb/streams`). */

import { tablePrefix } from "./address.ts";
import type { Row } from "./entry.ts";

/** No application table's name can begin with this. */
const STREAMS = ">";

/** Each stream has one row here, which describes it and counts its records. */
export const STREAM_HEADS = tablePrefix(STREAMS);
/**
 * Exists once any table has had a stream. Each leader that writes records rewrites this row at the start of its term.
 * Its text is the index before which changes may lack their records, or 0.
 */
export const STREAM_MARK = tablePrefix(`${STREAMS}>`);

export const recordsPrefix = (stream: string): string => tablePrefix(STREAMS + stream);

/** Such rows do not count towards the size of the tables, so that a stream never makes a write fail. */
export const isOfStream = ([address]: Row): boolean => address.startsWith(STREAMS);

export const isRecord = (row: Row): boolean =>
  isOfStream(row) && row[0] !== STREAM_MARK && !row[0].startsWith(STREAM_HEADS);
