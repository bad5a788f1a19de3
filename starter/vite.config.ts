import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";
import { VitePWA } from "vite-plugin-pwa";

export default defineConfig({
  plugins: [
    react(),
    // The offline shell: a service worker that stores the built files. Tabring stores the data.
    VitePWA({
      workbox: { clientsClaim: true },
      manifest: {
        name: "Expenses",
        short_name: "Expenses",
        theme_color: "#2456c9",
        icons: [{ src: "icon.svg", sizes: "any", type: "image/svg+xml" }],
      },
    }),
  ],
  // React and Tabring are about 220 kB when they are compressed.
  build: { chunkSizeWarningLimit: 800 },
  server: {
    // Vite would otherwise serve every file of the project, including the secret in the data folder.
    fs: { allow: ["index.html", "src", "shared", "node_modules"] },
    watch: { ignored: ["**/.tabring/**"] },
  },
});
