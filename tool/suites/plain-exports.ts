/**
 * A Vite plugin that makes the unit tests in Node cheaper. Vitest turns every use of an import into a lookup in a hash
 * table followed by a call of a getter, which V8 cannot inline. Once a module has run, its exports no longer change, so
 * this plugin replaces the getters with plain properties.
 */

import type { Plugin } from "vite";

const SETTLE = `
;((exports) => {
  for (const [name, value] of Object.entries(exports))
    // In a cycle of imports, a re-exported name may not have its value yet.
    if (value !== undefined) Object.defineProperty(exports, name, { value, writable: true });
  // V8 gives an object a fixed layout when it is used as a prototype.
  for (const _ in Object.create(exports)) break;
})(__vite_ssr_exports__);`;

export function plainExports(): Plugin {
  return {
    name: "plain-exports",
    enforce: "post",
    transform(code, id) {
      if (!id.endsWith(".ts") || id.includes("/node_modules/") || /^export (let|var) /m.test(code)) return undefined;
      return { code: code + SETTLE, map: null };
    },
  };
}
