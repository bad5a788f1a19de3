/** `StreamSpecification`: enabling and disabling a table's stream, and describing it. */

import type { Row } from "../../tables/rows/entry.ts";
import type { RowView } from "../../tables/rows/row-view.ts";
import type { WriteContext } from "../../tables/serving/dynamodb-engine.ts";
import { STREAM_VIEWS, type StreamView, type TypedSettings } from "../catalog/table.ts";
import { invalid, invalidParameter } from "../errors.ts";
import { type Infer, boolean, oneOf, required, structure } from "../validation/shape.ts";
import { labelAt, streamArnOf } from "./identifiers.ts";
import { closingRows, findStream, openingRows } from "./stream.ts";

export const streamSpecification = structure("StreamSpecification", {
  StreamEnabled: required(boolean),
  StreamViewType: oneOf(...STREAM_VIEWS),
});
type Specification = Infer<typeof streamSpecification>;

interface Changed {
  readonly settings: TypedSettings;
  /** The stream's own rows, which belong in the same entry as the settings. */
  readonly rows: readonly Row[];
}

/** The checks that need no table. */
export function checkSpecification(given: Specification, action: "create" | "update"): void {
  if (given === undefined || given.StreamEnabled === (given.StreamViewType !== undefined)) return;
  if (given.StreamEnabled) throw invalidParameter("If stream is being enabled, then UpdateViewType is required");
  throw invalidParameter(
    action === "create"
      ? "Table is being created with a stream disabled, UpdateViewType should not be specified"
      : "If stream is being disabled, then UpdateViewType must not be specified",
  );
}

/** Gives the table a new stream, unless `type` is undefined. */
export function withNewStream(settings: TypedSettings, type: StreamView | undefined, context: WriteContext): Changed {
  if (type === undefined) return { settings, rows: [] };
  const createdAt = unusedTime(context.view, settings.name, Math.floor(context.wall));
  const enabled = { ...settings, stream: { label: labelAt(createdAt), createdAt, view: type } };
  return { settings: enabled, rows: openingRows(context.view, enabled, context.index) };
}

/** For UpdateTable. */
export function withSpecification(settings: TypedSettings, given: Specification, context: WriteContext): Changed {
  if (given === undefined) return { settings, rows: [] };
  const { name, stream } = settings;
  if (given.StreamEnabled === (stream?.view !== undefined))
    throw invalid(
      `Table ${given.StreamEnabled ? "already has an enabled stream" : "has no stream to disable"}: TableName: ${name}`,
    );
  if (given.StreamEnabled) return withNewStream(settings, given.StreamViewType, context);
  const rows = closingRows(context.view, settings, context.index, context.wall);
  return { settings: { ...settings, stream: { ...stream!, view: undefined } }, rows };
}

/** The members of a `TableDescription`. A table names its latest stream even after that was disabled. */
export const streamMembers = ({ name: table, stream }: TypedSettings): object => ({
  StreamSpecification: specificationOf(stream?.view),
  LatestStreamLabel: stream?.label,
  LatestStreamArn: stream && streamArnOf({ table, label: stream.label }),
});

export const specificationOf = (type: StreamView | undefined): object | undefined =>
  type && { StreamEnabled: true, StreamViewType: type };

/** A label is a time, and a table can get two streams within one millisecond. */
function unusedTime(view: RowView, table: string, from: number): number {
  let at = from;
  while (findStream(view, { table, label: labelAt(at) }) !== undefined) at++;
  return at;
}
