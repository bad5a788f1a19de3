/**
 * Builds the panel's elements. Strings always become text nodes, and no markup is ever parsed, so stored data cannot
 * inject any, and the panel works where a page requires Trusted Types.
 */

import { counted } from "./stored-values.ts";

const PREVIEW_CHARACTERS = 120;
const VALUE_CHARACTERS = 4_000;
/** Controls, and characters that reorder or hide in text. They could make two different keys look the same. */
const INVISIBLE = /[\p{Cc}\u200b\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/gu;

type Child = Node | string | false | undefined;

export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Readonly<Record<string, string>> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children.filter((child) => child !== false && child !== undefined));
  return made;
}

export function button(label: Child, onClick: () => void, attributes: Record<string, string> = {}): HTMLButtonElement {
  const made = element("button", { type: "button", ...attributes }, label);
  made.addEventListener("click", onClick);
  return made;
}

export function form(onSubmit: () => void, ...children: readonly Child[]): HTMLFormElement {
  const made = element("form", {}, ...children);
  made.addEventListener("submit", (event) => {
    event.preventDefault();
    onSubmit();
  });
  return made;
}

export const textInput = (attributes: Record<string, string> = {}): HTMLInputElement =>
  element("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

export const labelled = (label: string, control: HTMLElement): HTMLElement =>
  element("label", {}, element("span", {}, label), control);

export const hint = (...text: readonly Child[]): HTMLElement => element("p", { class: "hint" }, ...text);

export const badge = (text: string, tone: "plain" | "warning" = "plain"): HTMLElement =>
  element("span", { class: `badge ${tone}` }, text);

const escaped = (text: string): string =>
  text.replace(INVISIBLE, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** A key, name or label that somebody else chose. */
export const named = (text: string): HTMLElement => element("bdi", { class: "name" }, escaped(text));

export const timeOf = (ms: number): string => new Date(ms).toLocaleString();

/** The start of a value on one line. The entry that it heads has all of the value. */
export function preview(text: string): HTMLElement {
  const start = text.slice(0, PREVIEW_CHARACTERS);
  const line = escaped(start.replace(/\s+/g, " ")) + (start === text ? "" : "…");
  return element("bdi", { class: "preview" }, line);
}

/** Shows a long value only on request, because laying it out would stall the page. */
export function valueBlock(text: string): HTMLElement {
  const block = element("pre", { tabindex: "-1" }, text.slice(0, VALUE_CHARACTERS));
  if (text.length <= VALUE_CHARACTERS) return block;
  const more = button(`Show all ${counted(text.length, "character")}`, () => {
    block.textContent = text;
    block.focus({ preventScroll: true });
    more.remove();
  });
  block.append("…");
  return element("div", {}, block, more);
}

/** A list entry that expands. Its body is built when it first opens. */
export function disclosure(summary: readonly Child[], body: () => readonly Child[]): HTMLElement {
  const details = element("details", {}, element("summary", {}, ...summary));
  details.addEventListener("toggle", () => details.append(element("div", { class: "body" }, ...body())), {
    once: true,
  });
  return details;
}

/** Names with their values. Those without a value are omitted. */
export function facts(values: Readonly<Record<string, Child>>): HTMLElement {
  const pairs = Object.entries(values).filter(([, value]) => value !== undefined && value !== false);
  const rows = pairs.map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value)));
  return element("dl", {}, ...rows);
}

/** Leaves equal text alone, so that a selection survives and screen readers do not repeat it. */
export function setText(target: HTMLElement, text: string): void {
  if (target.textContent !== text) target.textContent = text;
}
