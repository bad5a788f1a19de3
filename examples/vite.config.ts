import { svelte } from "@sveltejs/vite-plugin-svelte";
import react from "@vitejs/plugin-react";
import tabring from "tabring/vite";
import { defineConfig } from "vite";

export default defineConfig({
  cacheDir: "node_modules/.vite", // One for each example, so that several can run at once.
  // With `keep`, the development server keeps the data when all tabs are closed.
  plugins: [tabring({ keep: true }), react(), svelte({ configFile: false })],
  build: { target: ["chrome108", "edge108", "firefox126", "safari15.4", "ios15.4"] },
});
