import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";
import "./style.css";

const root = createRoot(document.querySelector("#root")!, {
  onUncaughtError(error) {
    console.error(error);
    root.render(<p role="alert">{String(error)} Reload the page to try again.</p>);
  },
});
root.render(
  <StrictMode>
    <App />
  </StrictMode>,
);
