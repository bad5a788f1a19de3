/** The errors of `tabring/files`. */

import { TabringError } from "../../base/errors.ts";

/** The file exceeds 100 MiB, or a lower limit that the message names. Nothing was written. */
export class FileTooLargeError extends TabringError {
  /** The largest size that would have been accepted, in bytes. */
  readonly bytesMax: number;
  constructor(file: string, bytes: number, bytesMax: number, advice: string) {
    super(
      "file-too-large",
      `The file ${JSON.stringify(file)} has ${bytes} bytes, over the limit of ${bytesMax}. ` +
        `It was not stored. ${advice}`,
    );
    this.bytesMax = bytesMax;
  }
}

/** A put could not be completed. The name keeps its earlier content. */
export class UploadInterruptedError extends TabringError {
  constructor(file: string, why: string) {
    super(
      "upload-interrupted",
      `The upload of ${JSON.stringify(file)} was interrupted: ${why}. The name keeps its earlier content. ` +
        "Put the file again.",
    );
  }
}

/** No reachable node has one of the file's chunks, or too few nodes have replied to tell whether the file exists. */
export class MissingChunkError extends TabringError {
  /** The file's name. */
  readonly file: string;
  /** The chunk's position in the file, from 0. */
  readonly chunk: number;
  /** True if not even the file's metadata was found, so there may be no such file. `chunk` is then 0. */
  readonly mayNotExist: boolean;
  constructor(file: string, chunk?: number) {
    super(
      "missing-chunk",
      chunk === undefined
        ? `This device does not have the file ${JSON.stringify(file)}, and too few nodes replied to tell whether it ` +
            "exists. Nothing was changed. Retry when this device is online."
        : `No reachable node has chunk ${chunk} of the file ${JSON.stringify(file)}. Nothing was changed. Retry when ` +
            "this device and the file's writer are online. If the nodes that held the chunk are lost, " +
            "put the file again.",
    );
    this.file = file;
    this.chunk = chunk ?? 0;
    this.mayNotExist = chunk === undefined;
  }
}

/** A file's content does not match its hashes. */
export class CorruptChunkError extends TabringError {
  /** The file's name. */
  readonly file: string;
  /** The chunk's position, from 0. Undefined if each chunk matches its own hash, but they do not form this file. */
  readonly chunk: number | undefined;
  constructor(file: string, chunk: number | undefined) {
    super(
      "corrupt-chunk",
      `${chunk === undefined ? "A chunk" : `Chunk ${chunk}`} of the file ${JSON.stringify(file)} does not match its ` +
        "hash. Nothing was changed. Put the file again, or restore it from a backup.",
    );
    this.file = file;
    this.chunk = chunk;
  }
}

/** A value in a bucket of files was not written by `tabring/files`, or by a newer release of it. */
export class NotAFileError extends TabringError {
  constructor() {
    super(
      "not-a-file",
      "The stored value does not describe a file in a format that this release can read. It was left unchanged. " +
        "Reload to get a newer release, or replace or delete the file.",
    );
  }
}
