/** Gives a device its own network namespace, whose only way to this process's namespace is a shaped line. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { Speed, Usage } from "./delay-line.ts";

export const LINES = {
  home: { kbps: 100_000, roundTripMs: 20, loss: 0 },
  "4G": { kbps: 10_000, roundTripMs: 60, loss: 0 },
  slow: { kbps: 1_000, roundTripMs: 100, loss: 0 },
  bad: { kbps: 1_000, roundTripMs: 300, loss: 0.02 },
  /** Delay alone, for counting round trips. */
  far: { kbps: 100_000, roundTripMs: 300, loss: 0 },
} satisfies Record<string, Speed>;

/**
 * Node has no `ioctl`, so Python creates the tun devices (TUNSETIFF with IFF_TUN | IFF_NO_PI) and then becomes the
 * command, with their descriptors as its last arguments. `tc netem` would do the same job, but many kernels lack it.
 */
const OPEN_TUNS = `
import fcntl, os, struct, sys
def tun(name):
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, 0x400454CA, struct.pack("16sH22x", name.encode(), 0x1001))
    os.set_inheritable(fd, True)
    return str(fd)
os.execv(sys.argv[2], sys.argv[2:] + [tun("eth0"), tun(sys.argv[1])])`;

export interface Line {
  /** The command that runs its arguments in the device's namespace. */
  readonly enter: readonly [string, ...string[]];
  /** Times are milliseconds since the Unix epoch. Calls must not overlap. */
  usage(from: number, to: number): Promise<Usage>;
}

let lines = 0;

/** The line lasts as long as the PID namespace of this process. */
export async function openLine(speed: Speed): Promise<Line> {
  const [name, address] = [`line${++lines}`, `198.18.${lines}.2`];
  const script = fileURLToPath(new URL("line-process.ts", import.meta.url));
  const command = [process.execPath, "--import", "tsx", script, JSON.stringify(speed)];
  const child = spawn("unshare", ["--net", "python3", "-c", OPEN_TUNS, name, ...command], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  child.on("exit", () => {
    throw new Error("The process of a shaped line has ended; see its output above.");
  });
  await once(child, "message");
  const enter = ["nsenter", `--net=/proc/${child.pid}/ns/net`] as const;
  execFileSync(enter[0], [enter[1], "ip", "-batch", "-"], {
    input: `link set lo up
      link set ${name} netns ${process.pid}
      address add ${address}/24 dev eth0
      link set eth0 up
      route add default dev eth0\n`,
  });
  execFileSync("ip", ["-batch", "-"], { input: `link set ${name} up\nroute add ${address} dev ${name}\n` });
  return {
    enter,
    async usage(from, to) {
      child.send([from, to]);
      return ((await once(child, "message")) as [Usage])[0];
    },
  };
}
