import adapter from "@sveltejs/adapter-node";
import { sveltekit } from "@sveltejs/kit/vite";
import tabring from "tabring/vite";
import { app } from "./app.ts";

export default {
  plugins: [sveltekit({ adapter: adapter({ precompress: false }) }), tabring({ app })],
  build: { target: ["chrome108", "edge108", "firefox126", "safari15.4", "ios15.4"] },
};
