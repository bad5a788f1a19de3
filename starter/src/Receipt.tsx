/** Downloads a receipt and shows it. The device keeps the files that it has written or shown. */

import { useEffect, useState } from "react";
import { files } from "tabring/files";
import { useStatus, useStore } from "tabring/react";
import { messageOf } from "./action.tsx";

/** A file's type is its writer's choice. One that can hold scripts, such as HTML or SVG, must never get a URL here. */
export const RECEIPT_TYPES = ["image/jpeg", "image/png", "image/webp", "application/pdf"];
const RECEIPT_BYTES_MAX = 10_000_000;

/** A browser takes a file's type from its name, so this also checks the content. */
export async function isReceipt(file: File): Promise<boolean> {
  if (!RECEIPT_TYPES.includes(file.type) || file.size > RECEIPT_BYTES_MAX) return false;
  if (file.type === "application/pdf") return (await file.slice(0, 1024).text()).includes("%PDF-");
  const image = await createImageBitmap(file).catch(() => undefined);
  image?.close();
  return image !== undefined;
}

export function Receipt({ name, version }: { name: string; version?: string }) {
  const store = useStore();
  const isOnline = useStatus().guest?.connection === "online";
  const [file, setFile] = useState<File>();
  const [url, setUrl] = useState<string>();
  const [note, setNote] = useState("Loading the receipt …");

  // A download that has failed starts again when the connection returns.
  useEffect(() => {
    if (file) return undefined;
    const abort = new AbortController();
    files(store, "receipts")
      .get(name, { signal: abort.signal, ...(version && { version }) })
      .then(async (got) => (got && (await isReceipt(got)) ? setFile(got) : setNote("This is not a receipt.")))
      .catch((error: Error) => {
        if (!abort.signal.aborted) setNote(isOnline ? messageOf(error) : "The receipt is not on this device yet.");
      });
    return () => abort.abort();
  }, [store, name, version, isOnline, file]);

  useEffect(() => {
    if (!file) return undefined;
    const created = URL.createObjectURL(file);
    setUrl(created);
    return () => URL.revokeObjectURL(created);
  }, [file]);

  if (!file || !url) return <small>{note}</small>;
  return (
    <a href={url} download="receipt">
      {file.type.startsWith("image/") ? <img src={url} alt="The receipt" /> : "Download the receipt"}
    </a>
  );
}
