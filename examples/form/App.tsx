import { useEffect, useState } from "react";
import { parseInvite } from "tabring";
import { TabringProvider, useBucket, useList, useLive, useStore, useValue } from "tabring/react";
import { showFooter } from "../page.ts";

/** Offers the texts that two devices wrote without seeing each other. Saving any text ends the conflict. */
function Conflict({ id, onChoose }: { id: string; onChoose: (text: string) => void }) {
  const inspections = useBucket<string>("inspections");
  const entry = useList<string>("inspections", { prefix: id }).find(({ key }) => key === id);
  const [texts, setTexts] = useState<readonly string[]>([]);
  useEffect(() => {
    if (entry?.conflict) void inspections.get(id).then(({ values }) => setTexts(values));
  }, [inspections, id, entry]);
  if (!entry?.conflict) return null;
  return (
    <div className="column">
      <small>Changed on two devices. Choose a text, or type one that replaces them all.</small>
      {texts.map((text, at) => (
        <button key={at} type="button" onClick={() => onChoose(text)}>
          {text || "(empty)"}
        </button>
      ))}
    </div>
  );
}

/** Each field has its own key, so that two people can fill in different fields at once. */
function Field({ id, label, rows }: { id: string; label: string; rows: number }) {
  const [text = "", setText, state] = useValue<string>("inspections", id);
  const isLoading = state === "loading"; // Typing now would replace a text that is not shown yet.
  const [saving, setSaving] = useState(0);
  const [outcome, setOutcome] = useState("");
  const save = (typed: string) => {
    setSaving((writes) => writes + 1);
    setText(typed)
      .then(
        () => setOutcome("Saved."),
        (error: Error) => setOutcome(error.message),
      )
      .finally(() => setSaving((writes) => writes - 1));
  };
  return (
    <div>
      <label htmlFor={id}>{label}</label> <small>{saving > 0 ? "Saving …" : outcome}</small>
      <textarea id={id} rows={rows} disabled={isLoading} value={text} onChange={(event) => save(event.target.value)} />
      <Conflict id={id} onChoose={save} />
    </div>
  );
}

function Inspection({ id }: { id: string }) {
  const store = useStore();
  const waiting = useLive(store.unspread);
  useEffect(() => showFooter(store), [store]);
  return (
    <form className="column">
      <Field id={`${id}/address`} label="Address" rows={2} />
      <Field id={`${id}/findings`} label="Findings" rows={6} />
      <div role="status">{waiting > 0 && "Other devices get your changes when they can be reached."}</div>
    </form>
  );
}

export function App() {
  // During server-side rendering there is no `location`, and the provider does not open a store.
  const invite = typeof location === "undefined" ? undefined : parseInvite(location.href);
  return (
    <TabringProvider options={invite ?? { cluster: "form" }}>
      <Inspection id="today" />
    </TabringProvider>
  );
}
