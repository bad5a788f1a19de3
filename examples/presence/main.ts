import { mount } from "svelte";
import { openStore, parseInvite } from "tabring";
import { showFooter } from "../page.ts";
import Here from "./Here.svelte";

const store = await openStore(parseInvite(location.href) ?? { cluster: "presence" });
mount(Here, { target: document.querySelector("main")!, props: { store } });
showFooter(store);
