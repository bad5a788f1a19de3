import { openStore, parseInvite } from "tabring";
import { add, counter } from "tabring/crdt";
import { newKey, showFooter } from "../page.ts";

const QUESTIONS = [
  { text: "Which planet is the largest?", choices: ["Mars", "Jupiter", "Saturn"] },
  { text: "How many hearts does an octopus have?", choices: ["One", "Two", "Three"] },
  { text: "Which metal is liquid at room temperature?", choices: ["Mercury", "Lead", "Tin"] },
];

const isTeacher = new URLSearchParams(location.search).has("teacher");
const invite = parseInvite(location.href);
// Invited pupils are light clients: they store nothing, so no data has to move when they come and go.
const isLight = invite && !invite.found && !isTeacher;
const store = await openStore(isLight ? { ...invite, light: true } : (invite ?? { cluster: "quiz" }));
const quiz = store.bucket<number>("quiz");
const answers = store.bucket<string>("answers"); // One key for each question and pupil: a second answer replaces it.
const applause = store.bucket("applause", counter()); // Claps of thirty phones at once add up.
// oxlint-disable-next-line no-restricted-globals -- All tabs of a browser are one pupil, with one vote.
const pupil = (localStorage["pupil"] ??= newKey()) as string;

const find = (selector: string) => document.querySelector<HTMLElement>(selector)!;
const make = (tag: string, properties: object) => Object.assign(document.createElement(tag), properties);

function ask(question: number, choices: string[]): () => void {
  const key = `${question}/${pupil}`;
  const buttons = choices.map((text) => make("button", { textContent: text, onclick: () => answers.put(key, text) }));
  find("#choices").replaceChildren(...buttons);
  return answers.live(key).subscribe((mine) => {
    for (const button of buttons) button.ariaPressed = String(button.textContent === mine);
  });
}

function tally(question: number, choices: string[]): () => void {
  return answers.live({ prefix: `${question}/` }).subscribe((all) => {
    const rows = choices.map((choice) => {
      const votes = all.filter(({ value }) => value === choice).length;
      const row = make("li", { textContent: `${choice}: ${votes}` });
      row.append(make("progress", { value: votes, max: all.length || 1, ariaLabel: choice }));
      return row;
    });
    find("ul").replaceChildren(...rows);
  });
}

let stop = () => {};
let shown: number | undefined;
quiz.live("question").subscribe((question = 0) => {
  if (question === shown) return;
  shown = question;
  const { text, choices } = QUESTIONS[question % QUESTIONS.length]!;
  find("h2").textContent = text;
  stop();
  stop = (isTeacher ? tally : ask)(question, choices);
});
applause.live("today").subscribe((claps) => (find("output").textContent = String(claps?.total ?? 0)));
find("#clap").onclick = () => applause.update("today", add(1));
find("#next").onclick = () => quiz.update("question", (question = 0) => question + 1);
// If two teachers have gone on without seeing each other, the later question counts. The context ends the conflict.
store.on("conflict", ({ key, hidden, context }) => {
  if (isTeacher && key === "quiz/question")
    void quiz.update("question", (question = 0) => Math.max(question, ...(hidden as number[])), { context });
});
find("#teach").setAttribute("href", `?teacher${location.hash}`);
if (isTeacher) for (const part of ["ul", "#next", "#choices", "#teach"]) find(part).toggleAttribute("hidden");

showFooter(store);
find("details").toggleAttribute("open", isTeacher);
