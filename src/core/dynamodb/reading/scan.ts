/** Scan: all items of a table or an index, in the order of their partition keys' hashes. */

import { END, tablePrefix } from "../../tables/rows/address.ts";
import { invalid } from "../errors.ts";
import { checkParameterStyles, parseExpressions } from "../expressions/parse-expressions.ts";
import type { ReadOperation } from "../operation.ts";
import { LEGACY_SCAN } from "../validation/members.ts";
import { integer, structure, validated } from "../validation/shape.ts";
import { PAGE_MEMBERS, readPage } from "./page.ts";
import { checkSelect, selectionOf } from "./selection.ts";
import { INVALID_START, type Range, Source, isWithin, rangeAfter, startKeyIn } from "./source.ts";

const SEGMENTS_MAX = 1_000_000;
/** A position begins with a hash of eight hexadecimal digits. */
const HASHES = 2 ** 32;

const INPUT = structure("ScanInput", {
  ...PAGE_MEMBERS,
  ...LEGACY_SCAN,
  TotalSegments: integer({ min: 1, max: SEGMENTS_MAX }),
  Segment: integer({ min: 0, max: SEGMENTS_MAX - 1 }),
});

export const scan: ReadOperation = (request, { rows, meter }) => {
  const input = validated(INPUT, request);
  const { Segment: segment = 0, TotalSegments: total = 1 } = input;
  checkParameterStyles(request, "Scan");
  const startKey = startKeyIn(request, "ScanFilter");
  checkSegment(input.Segment, input.TotalSegments);
  const expressions = parseExpressions(request, "Scan");
  checkSelect(input, expressions);
  const source = new Source(rows, input.TableName, input.IndexName, input.ConsistentRead === true);
  const start = startKey && source.positionOf(startKey, "Scan");
  const whole = rangeOfSegment(tablePrefix(source.storedName), segment, total);
  if (start !== undefined && !isWithin(whole, start))
    throw invalid(
      `${INVALID_START}: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment. ` +
        `TotalSegments: ${total} Segment: ${segment}`,
    );
  const selection = selectionOf(source, input.Select, expressions);
  const range = start === undefined ? whole : rangeAfter(whole, start, false);
  return readPage(source, { range, isReverse: false, looksAhead: false }, selection, input, meter);
};

function checkSegment(segment: number | undefined, total: number | undefined): void {
  const absent = "parameter is required but was not present in the request when";
  if (segment === undefined && total === undefined) return;
  if (total === undefined) throw invalid(`The TotalSegments ${absent} Segment parameter is present`);
  if (segment === undefined) throw invalid(`The Segment ${absent} parameter TotalSegments is present`);
  if (segment >= total)
    throw invalid(
      "The Segment parameter is zero-based and must be less than parameter TotalSegments: " +
        `Segment: ${segment} is not less than TotalSegments: ${total}`,
    );
}

/** Segments divide the hashes evenly, so all items of a partition key are in the same one. */
function rangeOfSegment(prefix: string, segment: number, total: number): Range {
  const startOf = (each: number): number => Math.floor((HASHES * each) / total);
  const position = (hash: number): string => prefix + hash.toString(16).padStart(8, "0");
  return { first: position(startOf(segment)), last: position(startOf(segment + 1) - 1) + END };
}
