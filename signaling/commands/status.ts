/** `tabring status`: the cluster as a client sees it. */

import type { NodeInfo } from "../../src/api.ts";
import { DATA_AWAY, linksSettled } from "./cluster-waits.ts";
import type { Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { harmless, shownName, shownTime } from "./printable.ts";

export const status: Command = {
  summary: "show whether the cluster is reachable, and its members",
  operands: [],
  details: "Shows the cluster's state and members. Exits with 5 unless a node that holds data is reachable.",
  flags: {},
  async run(call) {
    const store = await call.connect();
    await linksSettled(store, call);
    const { cluster, state, reason, members, reachable, dormant, parameters, guest } = store.status;
    // The rest of an address may contain a proxy's credentials.
    const servers = store.invite.seeds.map((seed) => new URL(seed)).map(({ origin, pathname }) => origin + pathname);
    const nodes = store.nodes().map(summaryOf);
    const role = guest?.role;
    if (call.isJson) {
      const counts = { members, reachable, dormant };
      await call.terminal.json({ cluster, servers, role, state, reason, ...counts, parameters, nodes });
    } else {
      const facts = [
        ["Cluster:", cluster],
        ["Server:", servers.join(", ")],
        ["Access:", role === undefined ? "full" : `guest with the role ${shownName(role)}`],
        ["State:", harmless(`${state}. ${reason}`)],
        ["Quorum:", `n = ${parameters?.n}, r = ${parameters?.r}, w = ${parameters?.w}`],
      ];
      const rows = nodes.map(({ node, kind, state, partitionsHeld, lastContact, label = "" }) => [
        node.slice(0, 6),
        kind,
        state,
        String(partitionsHeld),
        lastContact === undefined ? "-" : shownTime(lastContact),
        shownName(label),
      ]);
      const heads = ["NODE", "KIND", "STATE", "PARTITIONS", "LAST CONTACT", "LABEL"];
      await call.terminal.lines([...columns(facts), "", ...columns([heads, ...rows])]);
    }
    if (reachable === 0 && members + dormant > 0) throw new CommandFailure("unreachable", DATA_AWAY);
  },
};

function summaryOf({ node, zone, state, capacity, partitionsHeld, lastContact, label }: NodeInfo) {
  const kind = zone === "seed" || zone.startsWith("keeper:") ? "server" : "tab";
  return { node, kind, state, capacity, partitionsHeld, lastContact, label };
}

function columns(rows: readonly (readonly string[])[]): string[] {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column]!))
      .join("  ")
      .trimEnd(),
  );
}
