/** What a test needs from a page in order to run in all browsers: Chromium, Firefox and WebKitGTK. */

/** The part of Playwright's `Page` that the drivers of the other browsers implement too. */
export interface DrivenPage {
  goto(url: string): Promise<unknown>;
  reload(): Promise<unknown>;
  /** Runs `work` in the page. It cannot use the test's variables, and its argument and result must be JSON values. */
  evaluate<Result>(work: () => Result | Promise<Result>): Promise<Result>;
  evaluate<Result, Argument>(
    work: (argument: Argument) => Result | Promise<Result>,
    argument: Argument,
  ): Promise<Result>;
  bringToFront(): Promise<void>;
  /** Waits until the first match is enabled and uncovered, and clicks it with the mouse. The tab must be in front. */
  click(selector: string): Promise<void>;
  readonly keyboard: {
    press(key: "End" | "Home"): Promise<void>;
    type(text: string): Promise<void>;
  };
  on(event: "pageerror", listener: (error: Error) => void): unknown;
}

/** A page that can run a script before each document's own. Classic WebDriver, and so WebKit, has no such command. */
export interface ScriptedPage extends DrivenPage {
  addInitScript(script: string): Promise<unknown>;
}

/** Brings the tab to the front and clicks, as a user has to. */
export async function clickIn(page: DrivenPage, selector: string): Promise<void> {
  await page.bringToFront();
  await page.click(selector);
}

/** The number of elements that match a CSS selector. */
export const countIn = (page: DrivenPage, selector: string): Promise<number> =>
  page.evaluate((all) => document.querySelectorAll(all).length, selector);
