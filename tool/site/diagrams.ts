/** Renders `mermaid` code blocks to SVG at build time, once for each colour scheme. Browsers load no Mermaid code. */

import { flowchart } from "@mermaid-js/diagram-flowchart";
import { sequence } from "@mermaid-js/diagram-sequence";
import { state } from "@mermaid-js/diagram-state";
import { createMermaid } from "@mermaid-js/mermaid-base";
import type { MarkdownRenderer } from "vitepress";

const THEMES = { light: "default", dark: "dark" } as const;

/** Narrower than the default, so that the text stays legible in the page's column. */
const SEQUENCE = { width: 110, height: 44, actorMargin: 30, diagramMarginX: 8, mirrorActors: false };

/** A Markdown plugin. A diagram with a syntax error, or of a type that is not registered here, fails the build. */
export async function diagrams(markdown: MarkdownRenderer): Promise<void> {
  const mermaid = createMermaid();
  await mermaid.registerPlugins([flowchart, sequence, state]);
  await mermaid.preload({ themes: Object.values(THEMES) });
  const renderCode = markdown.renderer.rules.fence!;
  markdown.renderer.rules.fence = (tokens, index, ...rest) => {
    const { info, content } = tokens[index]!;
    if (info.trim() !== "mermaid") return renderCode(tokens, index, ...rest);
    const variants = Object.entries(THEMES).map(([scheme, theme]) => {
      const { svg, width } = mermaid.renderSync(content, {
        id: `diagram-${index}-${scheme}`,
        config: { theme, sequence: SEQUENCE },
      });
      // Vue would drop the SVG's <style> element from a template, so the SVG is passed as a string.
      const html = markdown.utils.escapeHtml(JSON.stringify(svg));
      return `<div class="diagram-${scheme}" style="--width: ${Math.ceil(width)}px" v-html="${html}"></div>`;
    });
    return `<figure class="diagram" tabindex="0">${variants.join("")}</figure>\n`;
  };
}
