/** The source file of each entry point of the package, relative to the repository's root. */
export const ENTRY_POINTS: Readonly<Record<string, string>> = {
  tabring: "src/index.ts",
  "tabring/crdt": "src/crdt.ts",
  "tabring/presence": "src/presence.ts",
  "tabring/react": "src/react.ts",
  "tabring/svelte": "src/svelte.ts",
  "tabring/tanstack-db": "src/tanstack-db.ts",
  "tabring/files": "src/files.ts",
  "tabring/dynamodb": "src/dynamodb.ts",
  "tabring/inspector": "src/inspector.ts",
  "tabring/yjs": "src/yjs.ts",
  "tabring/keyv": "src/keyv.ts",
  "tabring/unstorage": "src/unstorage.ts",
  "tabring/grant": "src/grant.ts",
  "tabring/testing": "src/testing.ts",
  "tabring/server": "src/server/store-server.ts",
  "tabring/dynamodb-dev": "src/server/dynamodb/dev-server.ts",
  "tabring/vite": "src/server/vite.ts",
  "tabring/playwright": "playwright/index.ts",
  "tabring/exercises": "app/lab/exercises/format.ts",
};

/** The entry points as Node resolves them. The main one has the same exports, but another `openStore`. */
export const NODE_ENTRY_POINTS: Readonly<Record<string, string>> = {
  ...ENTRY_POINTS,
  tabring: "src/node.ts",
};
