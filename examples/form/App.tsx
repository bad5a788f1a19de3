import { useEffect, useState } from "react";
import { parseInvite } from "tabring";
import { TabringProvider, useBucket, useLive, useStore, useValue } from "tabring/react";
import { showFooter } from "../page.ts";

/** Offers the texts that devices wrote without seeing each other. They all stay until somebody chooses. */
function Conflict({ id }: { id: string }) {
  const inspections = useBucket<string>("inspections");
  const field = inspections.live(id);
  useLive(field);
  const texts = field.values ?? [];
  // Typing replaces only the text in the field. A put also replaces the `values` that the page has read.
  const choose = (text: string) => void inspections.put(id, text);
  if (texts.length < 2) return null;
  return (
    <div className="column">
      <small>Changed on several devices. Which text should stay?</small>
      {texts.map((text, at) => (
        <button key={at} type="button" onClick={() => choose(text)}>
          {text || "(empty)"}
        </button>
      ))}
      <button type="button" onClick={() => choose(texts.join("\n"))}>
        Keep all
      </button>
    </div>
  );
}

/** Each field has its own key, so that two people can fill in different fields at once. */
function Field({ id, label, rows }: { id: string; label: string; rows: number }) {
  const [text = "", setText, state] = useValue<string>("inspections", id);
  const isLoading = state === "loading"; // The user should see the stored text before typing.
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
      <Conflict id={id} />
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
