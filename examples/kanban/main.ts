import { mount } from "svelte";
import App from "./App.svelte";
import "../style.css";
import "./kanban.css";

mount(App, { target: document.body });
