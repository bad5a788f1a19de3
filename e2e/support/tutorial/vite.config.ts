import tabring from "tabring/vite";
import { app } from "./app.ts";

export default {
  plugins: [tabring({ app })],
  build: { target: ["chrome108", "edge108", "firefox126", "safari15.4", "ios15.4"] },
};
