import react from "@vitejs/plugin-react";
import tabring from "tabring/vite";
import { defineConfig } from "vite";
import { VitePWA } from "vite-plugin-pwa";
import { startApp } from "./server/app.ts";

// The page is a guest of a server, so it never runs these chunks of Tabring: the code of members, of links between
// tabs, and of administration.
const notForOffline = [
  "{open-member,member-start,access-start,keeper-parts,opt-in-parts,reaping,spare-tabs,disk-records}.lazy",
  "{other-secret,fingerprint,remember-cluster,mailbox-sync}.lazy",
  "{same-browser-room.lazy,simple-peer-connection.lazy,simple-peer-slim}",
  "{guest-proof,member-calls,usage-calls,user-calls}.lazy",
  "{archive,archive-tables,rewind,change-plans,cluster-figures,purge,set-aside}.lazy",
  "{table-start,engine}.lazy",
];

export default defineConfig({
  plugins: [
    react(),
    tabring({ app: startApp }),
    // The offline shell: a service worker that stores the built files. Tabring stores the data.
    VitePWA({
      workbox: { clientsClaim: true, globIgnores: notForOffline.map((names) => `assets/${names}-*.js`) },
      manifest: {
        name: "Expenses",
        short_name: "Expenses",
        theme_color: "#2456c9",
        icons: [{ src: "icon.svg", sizes: "any", type: "image/svg+xml" }],
      },
    }),
  ],
  build: {
    // The oldest browsers that Tabring supports. Newer ones get smaller and faster code.
    target: ["chrome108", "edge108", "firefox126", "safari15.4", "ios15.4"],
    // React and Tabring are about 220 kB when they are compressed.
    chunkSizeWarningLimit: 800,
  },
});
