/** Shows the receipts that several devices have attached to one expense, until somebody keeps one. */

import { useEffect, useState } from "react";
import { type FileInfo, files } from "tabring/files";
import { useStatus, useStore } from "tabring/react";
import { Receipt } from "./Receipt.tsx";

interface Props {
  readonly receipt: FileInfo;
  /** Undefined if this user may not choose. */
  readonly onKeep: ((version: string) => void) | undefined;
}

export function ReceiptChoice({ receipt, onKeep }: Props) {
  const { name } = receipt;
  const store = useStore();
  const connection = useStatus().guest?.connection;
  const [versions, setVersions] = useState<readonly FileInfo[]>([]);

  // A read that fails is repeated when the connection changes.
  useEffect(() => {
    const abort = new AbortController();
    files(store, "receipts")
      .versions(receipt.name, { signal: abort.signal })
      .then(setVersions, () => undefined);
    return () => abort.abort();
  }, [store, receipt, connection]);

  return (
    <fieldset className="card">
      <legend>Receipts were attached on several devices. {onKeep && "Which do you want to keep?"}</legend>
      {versions.map(({ version }) => (
        <section key={version}>
          <Receipt name={name} version={version} />
          {onKeep && <button onClick={() => onKeep(version)}>Keep this receipt</button>}
        </section>
      ))}
    </fieldset>
  );
}
