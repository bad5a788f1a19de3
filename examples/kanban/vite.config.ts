import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig } from "vite";

// The result is static files for any host. The variable VITE_SEED names the signaling server.
export default defineConfig({
  base: "./",
  plugins: [svelte({ configFile: false })],
  build: { target: ["chrome108", "edge108", "firefox126", "safari15.4", "ios15.4"] },
});
