/** The page that `tabring check --open` serves. The package contains it. */

import { mount } from "svelte";
import CheckerPage from "./CheckerPage.svelte";
import "../app.css";

mount(CheckerPage, { target: document.getElementById("app")! });
