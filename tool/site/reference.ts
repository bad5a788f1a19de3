/** Generates the API reference from the doc comments with TypeDoc: one Markdown page for each exported symbol. */

import { Application, type TypeDocOptions } from "typedoc";
import type { PluginOptions } from "typedoc-plugin-markdown";
import { ENTRY_POINTS } from "../package/entry-points.ts";
import { GENERATED, ROOT } from "./paths.ts";

const OPTIONS: TypeDocOptions & PluginOptions = {
  plugin: ["typedoc-plugin-markdown"],
  name: "API reference",
  entryPoints: Object.values(ENTRY_POINTS).map((path) => ROOT + path),
  tsconfig: `${ROOT}tsconfig.package.json`,
  out: `${ROOT}${GENERATED}/reference`,
  readme: "none",
  logLevel: "Warn",
  // `npm test` checks the types.
  skipErrorChecking: true,
  disableSources: true,
  // Omits what error classes inherit from `Error`.
  excludeExternals: true,
  // Helper types that no entry point exports are shown by name, without a link.
  validation: { notExported: false, invalidLink: true },
  // The source files put the most important members first. Lists of exports are sorted by name below.
  sort: ["source-order"],
  groupOrder: ["Functions", "Interfaces", "Type Aliases", "Variables", "Classes", "*"],
  entryFileName: "index",
  hidePageHeader: true,
  parametersFormat: "table",
  indexFormat: "table",
  expandObjects: true,
  expandParameters: true,
  sanitizeComments: true,
};

export async function generateReference(): Promise<void> {
  const typedoc = await Application.bootstrapWithPlugins(OPTIONS, []);
  // `openStore` returns the class that implements `Store`, and only the interface is exported from "tabring".
  typedoc.converter.addUnknownSymbolResolver(({ symbolReference }) =>
    symbolReference?.path?.map(({ path }) => path).join(".") === "TabringStore"
      ? "/reference/tabring/interfaces/Store"
      : undefined,
  );
  const project = await typedoc.convert();
  if (project === undefined) throw new Error("TypeDoc could not read the entry points. See its messages above.");
  // TypeDoc names a module after its file, but readers know it by its import path.
  for (const [name, path] of Object.entries(ENTRY_POINTS))
    project.getChildByName([path.replace(/(\/index)?\.ts$/, "")])!.name = name;
  for (const { groups = [] } of [project, ...(project.children ?? [])])
    for (const { children } of groups) children.sort((a, b) => a.name.localeCompare(b.name, "en"));
  typedoc.validate(project);
  await typedoc.generateOutputs(project);
  if (typedoc.logger.hasErrors() || typedoc.logger.hasWarnings())
    throw new Error("TypeDoc found problems in the doc comments. See its messages above.");
}
