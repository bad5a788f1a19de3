import { mount } from "svelte";
import { openStore, parseInvite } from "tabring";
import { showFooter } from "../page.ts";
import Board from "./Board.svelte";
import "./board.css";

const store = await openStore(parseInvite(location.href) ?? { cluster: "board" });
showFooter(store); // First, so that a revoked guest, for whom `presence` throws, still sees the store's status.
mount(Board, { target: document.querySelector("main")!, props: { store } });
