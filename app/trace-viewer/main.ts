/** The lab's page for traces without the rest of the demo. The package contains it, and `tabring trace` serves it. */

import { mount } from "svelte";
import TracePage from "../lab/traces/TracePage.svelte";
import "../app.css";

mount(TracePage, { target: document.getElementById("app")!, props: { served: "tabring-trace.jsonl" } });
