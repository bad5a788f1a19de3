/** The libraries that `npm run bench` measures beside Tabring. Each has a server of the same name in `server.js`. */

export const PEERS = {
  "y-webrtc": { title: "y-webrtc", npm: "y-webrtc", page: new URL("./peers/y-webrtc.js", import.meta.url) },
  gun: { title: "GUN", npm: "gun", page: new URL("./peers/gun.js", import.meta.url) },
  rxdb: { title: "RxDB", npm: "rxdb", page: new URL("./peers/rxdb.js", import.meta.url) },
  automerge: {
    title: "Automerge",
    npm: "@automerge/automerge-repo",
    page: new URL("./peers/automerge.js", import.meta.url),
  },
} as const;

export type PeerName = keyof typeof PEERS;
export const PEER_NAMES = Object.keys(PEERS) as readonly PeerName[];

type Value = Uint8Array | string;

/** The interface of each module in `peers/`. The module calls `show` with each new value of any key. */
export interface PeerModule {
  open(server: unknown, show: (value: Value) => void): Peer | Promise<Peer>;
}

export interface Peer {
  /** Whether the library stores strings rather than bytes. */
  readonly isText?: boolean;
  isLinked(others: number): boolean;
  read(key: string): Value | undefined | Promise<Value | undefined>;
  /** Writes all entries in a single call to the library. */
  write(entries: readonly (readonly [key: string, value: Value])[]): unknown;
}
