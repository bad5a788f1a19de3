/** The default theme of VitePress, with the reader's system fonts and a few styles of our own. */

import type { Theme } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import "./style.css";

// With a plain re-export, the bundler would skip this module and its styles, because the package has no side effects.
export default { extends: DefaultTheme } satisfies Theme;
