<!-- A JavaScript editor, on CodeMirror. -->
<script lang="ts">
  import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
  import { javascriptLanguage } from "@codemirror/lang-javascript";
  import { HighlightStyle, bracketMatching, indentOnInput, syntaxHighlighting } from "@codemirror/language";
  import { Transaction } from "@codemirror/state";
  import { EditorView, keymap, lineNumbers } from "@codemirror/view";
  import { tags } from "@lezer/highlight";
  import { untrack } from "svelte";

  type Props = { source: string; onSource: (source: string) => void; run: () => void };
  let { source, onSource, run }: Props = $props();

  const id = $props.id();
  let view: EditorView | undefined;

  const colours = HighlightStyle.define([
    { tag: tags.keyword, color: "var(--act)", fontWeight: "600" },
    { tag: [tags.string, tags.number, tags.bool], color: "var(--heed)" },
    { tag: tags.function(tags.definition(tags.variableName)), fontWeight: "600" },
    { tag: tags.comment, color: "var(--soft)", fontStyle: "italic" },
  ]);
  const theme = EditorView.theme({
    "&": { border: "1px solid var(--line)", borderRadius: "var(--round)", background: "var(--card)" },
    // A long solution scrolls inside the editor, so that the task and the button stay in sight.
    "&.cm-editor": { maxHeight: "max(20rem, 100dvh - 15rem)" },
    "&.cm-focused": { outline: "3px solid var(--act)", outlineOffset: "2px" },
    ".cm-scroller": { fontFamily: 'ui-monospace, "SF Mono", "DejaVu Sans Mono", monospace', borderRadius: "inherit" },
    ".cm-content, .cm-gutter": { minHeight: "11rem" },
    ".cm-content": { padding: "0.5rem 0", caretColor: "var(--ink)" },
    ".cm-gutters": { border: "none", background: "var(--paper)", color: "var(--soft)" },
  });

  function attach(parent: HTMLElement): () => void {
    const editor = new EditorView({
      parent,
      doc: untrack(() => source),
      extensions: [
        lineNumbers(),
        history(),
        indentOnInput(),
        bracketMatching(),
        javascriptLanguage,
        syntaxHighlighting(colours),
        theme,
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ "aria-label": "Your code", "aria-describedby": id, tabindex: "0" }),
        keymap.of([{ key: "Mod-Enter", run: () => (run(), true) }, indentWithTab, ...defaultKeymap, ...historyKeymap]),
        EditorView.updateListener.of(({ docChanged, state }) => docChanged && onSource(state.doc.toString())),
      ],
    });
    view = editor;
    return () => editor.destroy();
  }

  // A replacement from outside is a step of its own in the history, so that one undo brings the student's code back.
  $effect(() => {
    if (view === undefined || source === view.state.doc.toString()) return;
    const changes = { from: 0, to: view.state.doc.length, insert: source };
    view.dispatch({ changes, annotations: Transaction.userEvent.of("replace") });
  });
</script>

<div class="editor" data-testid="exercise-editor" {@attach attach}></div>
<p class="small soft keys" {id}>Ctrl or ⌘ with Enter checks the code. Escape and then Tab leaves the editor.</p>

<style>
  .editor {
    min-width: 0;
    font-size: 0.875rem;
  }
  @media (pointer: coarse) {
    /* Safari on iOS zooms into a field whose text is smaller than this. */
    .editor {
      font-size: 1rem;
    }
    .keys {
      display: none;
    }
  }
</style>
