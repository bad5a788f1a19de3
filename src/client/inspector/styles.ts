/** The panel's styles. Sizes are in pixels, because a page's root font size also applies inside a shadow root. */

const STYLES = `
:host { all: initial !important; display: contents !important; }
* { box-sizing: border-box; }
[hidden], p:empty { display: none !important; }
[role=dialog] {
  --back: #fff; --raised: #f1f3f6; --line: #d3d8df; --edge: #7d8692; --text: #1b2027; --faint: #525b67;
  --accent: #0b57c4; --warning: #6b4200; --warning-back: #fff1cc;
  color-scheme: light dark;
  position: fixed; z-index: 2147483647; inset: auto 0 0; height: max(50%, min(400px, 100%));
  display: flex; flex-direction: column;
  font: 14px/1.45 system-ui, sans-serif; color: var(--text); background: var(--back); overflow-wrap: anywhere;
  border-top: 1px solid var(--edge); box-shadow: 0 -4px 16px #0003;
}
[role=dialog].large { height: 100%; }
@media (prefers-color-scheme: dark) {
  [role=dialog] {
    --back: #16191e; --raised: #242932; --line: #39404b; --edge: #7d8692; --text: #e8ebef; --faint: #a8b1bd;
    --accent: #8ab9ff; --warning: #ffd98a; --warning-back: #40320f;
  }
}
@media print { [role=dialog] { display: none; } }
:focus-visible { outline: 2px solid var(--accent); outline-offset: -2px; }
button, input, select {
  font: inherit; color: inherit; min-height: 30px; padding: 3px 10px;
  background: var(--back); border: 1px solid var(--edge); border-radius: 5px;
}
::placeholder { color: var(--faint); opacity: 1; }
button { cursor: pointer; background: var(--raised); }
button[aria-disabled=true] { cursor: default; opacity: .5; }
button[aria-pressed=true] { color: var(--accent); border-color: var(--accent); }
p { margin: 0 0 8px; }
.hint, dt, label span, .preview { color: var(--faint); }
.gaps { padding: 6px 10px; border-radius: 5px; color: var(--warning); background: var(--warning-back); }
.head { display: flex; flex-wrap: wrap; align-items: center; gap: 6px 12px; padding: 8px 12px 2px; }
.head select { min-width: 0; max-width: min(340px, 100%); text-overflow: ellipsis; }
.head p { flex: 1 1 240px; margin: 0; }
.actions { order: 1; display: flex; gap: 6px; margin-left: auto; }
[role=tablist] { display: flex; padding: 0 12px; border-bottom: 1px solid var(--line); }
[role=tab] { padding: 7px 12px; background: none; border: 0; border-radius: 0; white-space: nowrap; }
[role=tab][aria-selected=true] { color: var(--accent); font-weight: 600; box-shadow: inset 0 -2px var(--accent); }
[role=tabpanel] { flex: 1; padding: 12px; overflow: auto; overscroll-behavior: contain; }
.split { display: grid; grid-template-columns: 230px minmax(0, 1fr); gap: 8px 20px; }
ul { margin: 0 0 8px; padding: 0; list-style: none; }
.names li button { width: 100%; text-align: left; background: none; border-color: transparent; }
.names li button:hover, summary:hover { background: var(--raised); }
.names li button[aria-current=true] { color: var(--accent); background: var(--raised); border-color: var(--accent); }
form, .pager { display: flex; flex-wrap: wrap; align-items: center; gap: 6px 10px; margin-bottom: 8px; }
label { display: flex; align-items: center; gap: 6px; white-space: nowrap; }
label input { min-width: 0; }
.check input { min-height: 0; width: 18px; height: 18px; margin: 3px 0; }
details { border-bottom: 1px solid var(--line); }
summary { display: flex; align-items: baseline; gap: 2px 8px; padding: 5px 6px 5px 22px; cursor: pointer; }
summary::-webkit-details-marker { display: none; }
summary::before {
  content: ""; flex: none; width: 6px; height: 6px; margin: 0 1px 0 -15px;
  border: solid var(--faint); border-width: 0 1.5px 1.5px 0; transform: translateY(-1px) rotate(-45deg);
}
[open] > summary::before { transform: translateY(-3px) rotate(45deg); }
.name, .preview, pre { font: 13px/1.5 ui-monospace, Menlo, Consolas, monospace; }
.name { white-space: pre-wrap; }
.preview { flex: 1 1 120px; min-width: 0; overflow: hidden; white-space: nowrap; text-overflow: ellipsis; }
.badge { flex: none; padding: 0 8px; font-size: 12px; border-radius: 9px; background: var(--raised); }
.badge.warning { color: var(--warning); background: var(--warning-back); }
.body { display: flex; flex-wrap: wrap; gap: 8px; padding: 2px 6px 10px 22px; }
.body > * { flex: 1 1 100%; min-width: 0; }
.body > .sibling { flex-basis: 320px; padding: 8px; border: 1px solid var(--line); border-radius: 5px; }
dl { margin: 0; }
dl div { display: grid; grid-template-columns: 110px minmax(0, 1fr); }
.sibling dl div { grid-template-columns: 64px minmax(0, 1fr); }
dd { margin: 0; }
pre { margin: 4px 0; padding: 6px 8px; white-space: pre-wrap; background: var(--raised); border-radius: 5px; }
@media (max-width: 700px) {
  [role=dialog] { height: max(70%, min(400px, 100%)); }
  .actions { order: 0; }
  .head select { flex: 1 1 100%; max-width: 100%; }
  [role=tab] { flex: 1; padding-inline: 4px; }
  .split { grid-template-columns: minmax(0, 1fr); }
  .names ul { display: flex; flex-wrap: wrap; gap: 6px; }
  .names li button { border-color: var(--edge); }
  label:not(.check) { flex: 1 1 220px; min-width: 0; }
  /* Safari zooms in on a field with smaller text. */
  label:not(.check) input { flex: 1; width: 0; font-size: 16px; }
  summary { flex-wrap: wrap; }
}
`;

/**
 * A Content-Security-Policy does not restrict constructed style sheets. Safari has them since 16.4; before that, a
 * style element is needed, which gets the page's nonce if there is one.
 */
export function addStyles(root: ShadowRoot): void {
  if (Array.isArray(root.adoptedStyleSheets)) {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(STYLES);
    root.adoptedStyleSheets = [sheet];
    return;
  }
  const style = document.createElement("style");
  const nonced = document.querySelector<HTMLElement>("style[nonce], link[nonce]");
  style.nonce = (nonced ?? document.querySelector<HTMLElement>("[nonce]"))?.nonce ?? "";
  style.textContent = STYLES;
  root.append(style);
}
