/** Shows the receipts that several devices have attached to one expense, until its payer keeps one. */

import { useEffect, useState } from "react";
import { type FileInfo, files } from "tabring/files";
import { useStatus, useStore } from "tabring/react";
import { Receipt } from "./Receipt.tsx";
import { useWatch } from "./Status.tsx";

export function ReceiptChoice({ receipt, title, isOwn }: { receipt: FileInfo; title: string; isOwn: boolean }) {
  const { name } = receipt;
  const store = useStore();
  const connection = useStatus().guest?.connection;
  const watch = useWatch();
  const [versions, setVersions] = useState<readonly FileInfo[]>([]);

  // A read that fails is repeated when the connection changes.
  useEffect(() => {
    const abort = new AbortController();
    files(store, "receipts")
      .versions(receipt.name, { signal: abort.signal })
      .then(setVersions, () => undefined);
    return () => abort.abort();
  }, [store, receipt, connection]);

  /** A put replaces all versions. */
  async function keep(version: string) {
    const receipts = files(store, "receipts");
    const file = await receipts.get(name, { version });
    if (file === undefined) throw new Error("Another device has replaced it.");
    await receipts.put(name, file);
  }

  return (
    <fieldset className="card">
      <legend>Receipts were attached on several devices. {isOwn && "Which do you want to keep?"}</legend>
      {versions.map(({ version }) => (
        <section key={version}>
          <Receipt name={name} version={version} />
          {isOwn && <button onClick={() => watch(`The receipt of ${title}`, keep(version))}>Keep this receipt</button>}
        </section>
      ))}
    </fieldset>
  );
}
