/** A page with CodeMirror on the Yjs provider. The manual quotes it. */

import { standardKeymap } from "@codemirror/commands";
import { EditorView, keymap } from "@codemirror/view";
import { yCollab } from "y-codemirror.next";
import * as Y from "yjs";
import { openStore, parseInvite } from "../../src/index.ts";
import { TabringProvider } from "../../src/yjs.ts";

const name = new URLSearchParams(location.search).get("name");
const store = await openStore(parseInvite(location.href)!);

const provider = new TabringProvider(store, "minutes", new Y.Doc());
provider.awareness.setLocalStateField("user", { name, color: "#1a6fb0" });
const text = provider.doc.getText("body");
const extensions = [keymap.of(standardKeymap), yCollab(text, provider.awareness)];
new EditorView({ doc: text.toJSON(), extensions, parent: document.body });
provider.on("status", ({ status }) => (document.title = status));

document.querySelector("#connect")!.addEventListener("click", provider.connect);
document.querySelector("#disconnect")!.addEventListener("click", provider.disconnect);
provider.unspread.subscribe((changes) => (document.querySelector("output")!.value = `${changes} unsaved`));
window.editorText = () => EditorView.findFromDOM(document.body)!.state.doc.toString();
window.tabring = { store };
